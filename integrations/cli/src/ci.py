"""CI system detection and the variables that describe a build."""

from __future__ import annotations

import argparse
import os
import re


class CiSystem:
    """Templates for a CI system's build details. Names in braces are environment variables."""

    def __init__(
        self, name: str, marker: str, *, tag: str, commit: str, home: str, build: str, run: str
    ) -> None:
        self.name = name
        self.marker = marker
        self.tag = tag
        self.commit = commit
        self.repository_url = home
        self.build_url = build
        self.run = run


CI_SYSTEMS = (
    CiSystem("GitHub Actions", "GITHUB_ACTIONS", tag="{GITHUB_REF}", commit="{GITHUB_SHA}",
        run="{GITHUB_RUN_ID}",
       home="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}",
       build="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/actions/runs/{GITHUB_RUN_ID}"),
    CiSystem("GitLab", "GITLAB_CI", tag="refs/tags/{CI_COMMIT_TAG}", commit="{CI_COMMIT_SHA}",
       home="{CI_PROJECT_URL}", build="{CI_PIPELINE_URL}", run="{CI_PIPELINE_ID}"),
    CiSystem("CircleCI", "CIRCLECI", tag="refs/tags/{CIRCLE_TAG}", commit="{CIRCLE_SHA1}",
       home="{CIRCLE_REPOSITORY_URL}", build="{CIRCLE_BUILD_URL}", run="{CIRCLE_WORKFLOW_ID}"),
    CiSystem("Buildkite", "BUILDKITE", tag="refs/tags/{BUILDKITE_TAG}", commit="{BUILDKITE_COMMIT}",
       home="{BUILDKITE_REPO}", build="{BUILDKITE_BUILD_URL}", run="{BUILDKITE_BUILD_ID}"),
    CiSystem("Azure Pipelines", "TF_BUILD", tag="{BUILD_SOURCEBRANCH}", commit="{BUILD_SOURCEVERSION}",
       home="{BUILD_REPOSITORY_URI}", run="{BUILD_BUILDID}",
       build="{SYSTEM_COLLECTIONURI}{SYSTEM_TEAMPROJECT}/_build/results?buildId={BUILD_BUILDID}"),
    CiSystem("Jenkins", "JENKINS_URL", tag="refs/tags/{TAG_NAME}", commit="{GIT_COMMIT}",
       home="{GIT_URL}", build="{BUILD_URL}", run="{BUILD_TAG}"),
)  # fmt: skip


WORKSPACE_VARIABLES = {
    "GITHUB_ACTIONS": "GITHUB_WORKSPACE",
    "GITLAB_CI": "CI_PROJECT_DIR",
    "CIRCLECI": "CIRCLE_WORKING_DIRECTORY",
    "BUILDKITE": "BUILDKITE_BUILD_CHECKOUT_PATH",
    "TF_BUILD": "PIPELINE_WORKSPACE",
    "JENKINS_URL": "WORKSPACE",
}
"""By marker, the variable with the directory that contains the job's checkouts."""


RUN_NUMBER_VARIABLES = {
    "GITHUB_ACTIONS": ("GITHUB_RUN_NUMBER",),
    "GITLAB_CI": ("CI_JOB_ID", "CI_PIPELINE_ID", "CI_PIPELINE_IID"),
    "CIRCLECI": ("CIRCLE_BUILD_NUM",),
    "BUILDKITE": ("BUILDKITE_BUILD_NUMBER",),
    "TF_BUILD": ("BUILD_BUILDID",),
    "JENKINS_URL": ("BUILD_NUMBER",),
}
"""By marker, the variables that count runs."""


def find_run_number(text: str) -> str:
    """Return the job's run number if the text contains it, or ""."""
    numbers = re.findall(r"(?<![0-9])[0-9]{1,15}(?![0-9])", text)
    names = RUN_NUMBER_VARIABLES.get(detect_ci().marker, ())
    return next((os.environ[name] for name in names if os.environ.get(name) in numbers), "")


def find_workspace_repository(directory: str = "") -> str:
    """Return the root of a directory's repository if the CI system checked it out, or ""."""
    workspace = os.environ.get(WORKSPACE_VARIABLES.get(detect_ci().marker, ""))
    if not workspace:
        return ""
    workspace, directory = os.path.realpath(os.path.expanduser(workspace)), directory or os.getcwd()
    while f"{directory}{os.sep}".startswith(f"{workspace}{os.sep}"):
        if os.path.exists(os.path.join(directory, ".git")):
            return directory
        directory = os.path.dirname(directory)
    return ""


def expand_variables(template: str) -> str:
    """Expand environment variables in the template. Return "" if any is unset."""
    names = re.findall(r"\{(\w+)\}", template)
    if not all(os.environ.get(name) for name in names):
        return ""
    values = {name: os.environ[name] for name in names}
    if "SYSTEM_TEAMPROJECT" in values:  # part of a URL, and may contain spaces
        from urllib.parse import quote

        values["SYSTEM_TEAMPROJECT"] = quote(values["SYSTEM_TEAMPROJECT"], safe="")
    return template.format(**values)


def detect_ci() -> CiSystem:
    """Return the CI system that runs this job, or a placeholder with empty templates."""
    unknown = CiSystem("not detected", "", tag="", commit="", home="", build="", run="")
    return next((ci for ci in CI_SYSTEMS if os.environ.get(ci.marker)), unknown)


def get_run_id(args: argparse.Namespace) -> str:
    """Return the id of this pipeline run. Outside a known CI, one shell or script is one run."""
    from socket import gethostname

    return str(args.run or expand_variables(detect_ci().run) or f"{gethostname()}-{os.getppid()}")[
        -120:
    ]
