"""Pipelines that teams already have. Each has the structure of a public project's, and stub commands."""

from typing import NamedTuple

JOBS = ".gitlab/ci/jobs.yml"
WORKFLOWS = ".github/workflows"


class Existing(NamedTuple):
    """The team's files, and its jobs that run for each event."""

    files: dict[str, str]
    on_tag: set[str]
    on_main: set[str]
    on_schedule: set[str]


# Like GNOME's GLib: a global cache, Pages in the stage deploy, and a job for tags. Its only and except
# are written as rules, because gitlab-ci-local ignores them.
LIBRARY = """\
stages: [style, build, analysis, deploy]
cache: {paths: [.ccache/]}
variables: {GIT_DEPTH: "1"}
.on-branches: {rules: [{if: $CI_COMMIT_BRANCH}]}
style: {extends: .on-branches, stage: style, allow_failure: true, script: ["true"]}
build: {extends: .on-branches, stage: build, script: ["true"]}
memcheck: {stage: analysis, rules: [{if: '$CI_PIPELINE_SOURCE == "schedule"'}], script: ["true"]}
tarball: {stage: build, rules: [{if: $CI_COMMIT_TAG}], script: ["true"]}
pages:
  stage: deploy
  rules: [{if: '$CI_COMMIT_BRANCH == "main"'}]
  script: ["mkdir -p public"]
  artifacts: {paths: [public]}
"""
# Like F-Droid's server tools: workflow rules, anchors, and jobs without any rule. The team has
# allowed tags, as the page says.
TOOLS = """\
---
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH
    - if: $CI_COMMIT_TAG
stages: [lint, test, deploy]
.packages: &packages
  before_script: ["true"]
hooks/lint: {stage: lint, script: ["true"]}
unit tests: {<<: *packages, script: ["true"]}
server image:
  <<: *packages
  stage: deploy
  rules: [{if: '$CI_COMMIT_BRANCH == "main"'}]
  script: ["true"]
"""
# Like GitLab Runner: nested includes, defaults that suit only its own image, and publishing from
# main to an environment. The team has added the stage deploy, as the page says.
RUNNER = """\
include: [{local: /.gitlab/ci/publish.yml}]
stages: [prepare, test, release, deploy]
default:
  interruptible: true
  retry: 1
  before_script: ['[ "${CI_JOB_NAME#gatehouse-}" = "$CI_JOB_NAME" ]']
variables: {GATEHOUSE_VERSION: from-the-team}
prepare: {stage: prepare, script: ["true"]}
test: {needs: [prepare], script: ["true"]}
"""
RUNNER_PUBLISH = """\
nightly packages:
  stage: release
  rules: [{if: '$CI_COMMIT_BRANCH == "main"'}]
  environment: nightly
  script: ["true"]
"""
GITLAB = [
    Existing(
        {JOBS: LIBRARY},
        on_tag={"tarball"},
        on_main={"style", "build", "pages"},
        on_schedule={"style", "build", "memcheck", "pages"},
    ),
    Existing(
        {JOBS: TOOLS},
        on_tag={"hooks/lint", "unit tests"},
        on_main={"hooks/lint", "unit tests", "server image"},
        on_schedule={"hooks/lint", "unit tests", "server image"},
    ),
    Existing(
        {JOBS: RUNNER, ".gitlab/ci/publish.yml": RUNNER_PUBLISH},
        on_tag={"prepare", "test"},
        on_main={"prepare", "test", "nightly packages"},
        on_schedule={"prepare", "test", "nightly packages"},
    ),
]


def write_workflow(name: str, events: str, **jobs: str) -> str:
    lines = [f"name: {name}", f"on: {events}", "jobs:"]
    for job, keys in jobs.items():
        lines.append(f'  {job}: {{runs-on: ubuntu-latest, steps: [{{run: "true"}}], {keys}}}')
    return "\n".join(lines) + "\n"


# act ignores the filters of an event, so the jobs repeat them.
ON_TAG, ON_BRANCH = (
    f"if: \"startsWith(github.ref, 'refs/{kind}/')\"" for kind in ("tags", "heads")
)
GITHUB = [
    # Like Flask: publishing for tags, with a job named build and an environment, and a daily chore.
    Existing(
        {
            f"{WORKFLOWS}/publish.yaml": write_workflow(
                "Publish",
                "{push: {tags: ['*']}}",
                build=ON_TAG,
                upload="needs: build, environment: publish",
            ),
            f"{WORKFLOWS}/tests.yaml": write_workflow(
                "Tests", "{push: {branches: [main]}, pull_request: {}}", tests=ON_BRANCH
            ),
            f"{WORKFLOWS}/lock.yaml": write_workflow(
                "Lock", "{schedule: [{cron: '0 0 * * *'}]}", lock=""
            ),
        },
        on_tag={"Publish/build", "Publish/upload"},
        on_main={"Tests/tests"},
        on_schedule={"Lock/lock"},
    ),
    # Like GoReleaser: release.yml is taken and runs for main too, and a nightly build can be dispatched.
    Existing(
        {
            f"{WORKFLOWS}/release.yml": write_workflow(
                "Release",
                "{push: {branches: [main], tags: ['*']}}",
                package="",
                verify=f"needs: package, {ON_BRANCH}",
            ),
            f"{WORKFLOWS}/nightly.yml": write_workflow(
                "Nightly", "{workflow_dispatch: {}, schedule: [{cron: '0 0 * * 4'}]}", snapshot=""
            ),
        },
        on_tag={"Release/package"},
        on_main={"Release/package", "Release/verify"},
        on_schedule={"Nightly/snapshot"},
    ),
]
