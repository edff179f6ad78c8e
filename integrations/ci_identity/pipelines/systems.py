"""Write a pipeline plan in the syntax of each CI system."""

from collections.abc import Callable, Iterator
from textwrap import indent
from typing import Final, NamedTuple

from integrations.ci_identity.pipelines.jobs import SIGN_IN, Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.verification import get_audience

_FULL_HISTORY: Final = "# full history, for the authors and the approved commit"
_INPUTS: Final = {
    "request": "Change request to deploy, such as CR-12",
    "environment": "Set by Gatehouse",
    "dispatch_id": "Set by Gatehouse",
}
"""The inputs of the manual job. ``deployments.runner.dispatch`` sends all of them."""


def _list_variables(plan: PipelinePlan, spaces: int, line: str = '{}: "{}"') -> str:
    return "\n".join(" " * spaces + line.format(*item) for item in plan.variables.items())


def _list_steps(job: Job, before: str, spaces: int, after: str = "") -> str:
    steps = (f"{before}\n{indent(script, ' ' * spaces)}{after}" for script in job.steps)
    return f"\n      {SIGN_IN}\n".join(steps)


def _write_github(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    trigger = f'branches: ["{plan.branch}"]' if plan.branch else 'tags: ["**"]'
    yield f"name: Release\non:\n  push:\n    {trigger}"
    if plan.runs_deploy_command:
        yield "  workflow_dispatch:\n    inputs:"
        for name, text in _INPUTS.items():
            yield f'      {name}: {{description: "{text}", required: {str(name == "request").lower()}}}'
        yield "run-name: ${{ inputs.request }} ${{ inputs.dispatch_id }}"
    yield "permissions:\n  contents: read"
    if uses_oidc:
        yield "  id-token: write"
    yield f"env:\n{_list_variables(plan, 2)}"
    yield "  GATEHOUSE_FAIL_OPEN: ${{ vars.GATEHOUSE_FAIL_OPEN }}"
    if not uses_oidc:
        yield "  GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}"
    yield "jobs:"
    for job in build_jobs(plan, timeout="2h", tag="$GITHUB_REF_NAME"):
        yield f"  {job.name}:"
        event = "workflow_dispatch" if job.is_manual else "push"
        yield f"    needs: {job.needs}" if job.needs else f"    if: github.event_name == '{event}'"
        if job.is_manual:
            yield "    env:\n      GATEHOUSE_REQUEST: ${{ inputs.request }}"
        yield "    runs-on: ubuntu-latest\n    steps:\n      - uses: actions/checkout@v5"
        if not job.needs:
            yield f"        with:\n          fetch-depth: 0  {_FULL_HISTORY}"
        yield _list_steps(job, f"      - name: {job.name}\n        run: |", 10)


def _write_gitlab(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    rule = f'$CI_COMMIT_BRANCH == "{plan.branch}"' if plan.branch else "$CI_COMMIT_TAG"
    if plan.runs_deploy_command:
        yield "spec:  # needs GitLab 17.11\n  inputs:"
        for name, text in _INPUTS.items():
            yield f'    {name}: {{description: "{text}", default: ""}}'
        yield '---\nworkflow:\n  name: "$[[ inputs.request ]] $[[ inputs.dispatch_id ]]"'
        yield 'variables:\n  GATEHOUSE_REQUEST: "$[[ inputs.request ]]"\n'
        rule += ' && $GATEHOUSE_REQUEST == ""'
    yield f".gatehouse:\n  image: python:3.13\n  rules:\n    - if: {rule}\n  timeout: 3h"
    if uses_oidc:
        yield f"  id_tokens:\n    GATEHOUSE_ID_TOKEN:\n      aud: {plan.variables['GATEHOUSE_URL']}"
    yield f'  variables:\n{_list_variables(plan, 4)}\n    GIT_DEPTH: "0"  {_FULL_HISTORY}'
    for job in build_jobs(plan, timeout="2h", tag="$CI_COMMIT_TAG"):
        yield f"\n{job.name}:\n  extends: .gatehouse"
        yield (
            f"  stage: deploy\n  needs: [{job.needs}]"
            if job.needs or job.is_manual
            else "  stage: build"
        )
        if job.is_manual:
            yield "  rules:\n    - if: $GATEHOUSE_REQUEST"
        yield f"  script:\n    - |\n{indent(job.script, ' ' * 6)}"


def _write_circleci(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    jobs = [
        part for job in build_jobs(plan, timeout="50m", tag="$CIRCLE_TAG") for part in job.split()
    ]
    request = "<< pipeline.parameters.request >>"
    yield 'version: 2.1\nparameters:\n  request: {type: string, default: ""}'
    yield "executors:\n  gatehouse:\n    docker:\n      - image: cimg/python:3.13"
    yield f"    environment:\n{_list_variables(plan, 6)}\n      GATEHOUSE_REQUEST: {request}\njobs:"
    for job in jobs:
        yield f"  {job.name}:\n    executor: gatehouse\n    steps:\n      - checkout"
        if plan.builds_image and job is jobs[0]:
            yield "      - setup_remote_docker"
        step = f"      - run:\n          name: {job.name}\n          no_output_timeout: 1h"
        yield _list_steps(job, f"{step}\n          command: |", 12)
    yield f"workflows:\n  release:\n    when:\n      not: {request}\n    jobs:"
    for job in jobs:
        if job.is_manual:
            yield f"  {job.name}:\n    when: {request}\n    jobs: [{job.name}]"
            continue
        yield f"      - {job.name}:"
        if job.needs:
            yield f"          requires: [{job.needs}]"
        if plan.branch:
            yield f'          filters: {{branches: {{only: "{plan.branch}"}}}}'
        else:
            yield "          filters: {tags: {only: /.*/}, branches: {ignore: /.*/}}"


def _write_jenkins(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    variable = "GATEHOUSE_ID_TOKEN" if uses_oidc else "GATEHOUSE_TOKEN"
    ref = f"branch '{plan.branch}'" if plan.branch else "buildingTag()"
    yield "// For a multibranch project that discovers and fetches tags, without shallow clones."
    if uses_oidc:
        yield '// Requires an "OpenID Connect id token" credential with the ID gatehouse, the audience'
        yield f"// {get_audience()}, and the build-scoped claim templates"
        yield "// tag_name = $TAG_NAME and change_id = $CHANGE_ID."
    yield "pipeline {\n  agent any\n  parameters {"
    for name, text in _INPUTS.items():
        yield f"    string(name: 'GATEHOUSE_{name.upper()}', defaultValue: '', description: '{text}')"
    yield "  }\n  environment {"
    yield _list_variables(plan, 4, "{} = '{}'")
    yield "  }\n  stages {"
    for job in build_jobs(plan, timeout="50m", tag="$TAG_NAME"):
        condition = (
            "expression { params.GATEHOUSE_REQUEST as boolean }"
            if job.is_manual
            else f"{ref}; expression {{ !params.GATEHOUSE_REQUEST }}"
        )
        yield f"    stage('{job.name.capitalize()}') {{\n      when {{ {condition} }}\n      steps {{"
        yield f"        withCredentials([string(credentialsId: 'gatehouse', variable: '{variable}')]) {{"
        yield f"          sh '''\n{indent(job.script, ' ' * 12)}\n          '''"
        yield "        }\n      }\n    }"
    yield "  }\n}"


def _write_azure(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    secret = (
        "SYSTEM_ACCESSTOKEN: $(System.AccessToken)"
        if uses_oidc
        else "GATEHOUSE_TOKEN: $(GATEHOUSE_TOKEN)"
    )
    kind, pattern = ("branches", plan.branch) if plan.branch else ("tags", "*")
    yield f'trigger:\n  {kind}: {{include: ["{pattern}"]}}\npr: none\npool:\n  vmImage: ubuntu-latest'
    yield "parameters:"
    yield f'  - {{name: request, displayName: "{_INPUTS["request"]}", type: string, default: none}}'
    yield f"variables:\n{_list_variables(plan, 2)}"
    yield "  GATEHOUSE_REQUEST: ${{ parameters.request }}\nstages:"
    for stage in build_jobs(plan, timeout="50m", tag="${BUILD_SOURCEBRANCH#refs/tags/}"):
        yield f"  - stage: {stage.name.replace('-', '_')}\n    dependsOn: [{stage.needs.replace('-', '_')}]"
        if not stage.needs:
            test = f"{'ne' if stage.is_manual else 'eq'}(variables.GATEHOUSE_REQUEST, 'none')"
            yield f"    condition: and(succeeded(), {test})"
        yield "    jobs:"
        for job in stage.split():
            yield f"      - job: {job.name.replace('-', '_')}"
            if job.needs != stage.needs:
                yield f"        dependsOn: {job.needs.replace('-', '_')}"
            yield "        steps:\n          - checkout: self"
            if not job.needs:
                yield f'            fetchDepth: "0"  {_FULL_HISTORY}\n            fetchTags: "true"'
            variables = f"\n            env:\n              {secret}"
            yield _list_steps(job, "          - bash: |\n              set -e", 14, variables)


def _write_buildkite(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    yield f"env:\n{_list_variables(plan, 2)}\nsteps:"
    on_branch = f'build.branch == "{plan.branch}" && build.pull_request.id == null'
    ref, request = (
        on_branch if plan.branch else "build.tag != null",
        'build.env("GATEHOUSE_REQUEST")',
    )
    for job in build_jobs(plan, timeout="2h", tag="$BUILDKITE_TAG"):
        condition = f"{request} != null" if job.is_manual else f"{ref} && {request} == null"
        yield f"  - label: {job.name}\n    key: {job.name}\n    if: {condition}"
        if job.needs:
            yield f"    depends_on: {job.needs}"
        script = job.script if job.needs else f"git fetch --tags\n{job.script}"
        yield f"    commands:\n      - |\n{indent(script.replace('$', '$$'), ' ' * 8)}"


def _write_shell(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    yield "#!/bin/sh\n# Run this in a clone with the full history and its tags.\nset -e"
    yield _list_variables(plan, 0, "export {}='{}'")
    yield "tag=$(git -c versionsort.suffix=- tag --points-at HEAD --sort=-v:refname |"
    yield '  sed "s/[^A-Za-z0-9.+_-]/-/g;q")'
    yield 'export GATEHOUSE_VERSION="${GATEHOUSE_VERSION:-$tag}"  # without a tag, the commit'
    jobs = build_jobs(plan, timeout="2h", tag="")
    names = [
        "--build",
        *("CR-*" if job.is_manual else job.name.removeprefix("deploy-") for job in jobs[1:]),
    ]
    usage = f'echo "Usage: $0 [{"|".join(names)}]" >&2; exit 2'
    yield "# With an argument, only that job runs."
    yield f"""case "$*" in ""|{"|".join(names)}) ;; *) {usage} ;; esac"""
    for name, job in zip(names, jobs, strict=True):
        is_build = job is jobs[0]
        yield f"\n# {job.name}"
        if job.is_manual:
            yield 'if [ "${1#CR-}" != "$1" ]; then'
            yield "  GATEHOUSE_REQUEST=$1 head=$(git symbolic-ref -q --short HEAD || git rev-parse HEAD)"
            yield """  trap 'git checkout -q "$head"' EXIT; ("""
        else:
            yield f'if [ -z "$1" ] || [ "$1" = {name} ]; then ('
        yield f"{indent(job.script, '  ')}\n) {'fi' if is_build else '<&3 & wait $!; fi'}"
        if is_build:
            yield "\n# The next jobs run in the background, so that the shell can stop them when interrupted."
            yield "trap 'kill $!; wait; exit 130' INT\nexec 3<&0"


class CiSystem(NamedTuple):
    """A system that runs pipelines. Its key is also the kind of its OIDC issuer, if it has one.

    Attributes:
        token_location: completes the sentence "Store the token as …".
        manual_run: completes the sentence “To deploy one request, …”.
        image_hint: what the build job lacks for pushing a container image.
    """

    title: str
    file_name: str
    token_location: str
    write: Callable[..., Iterator[str]]
    manual_run: str
    image_hint: str = ""

    @property
    def is_script(self) -> bool:
        return self.write is _write_shell

    def render(self, plan: PipelinePlan, *, uses_oidc: bool) -> str:
        return "\n".join(self.write(plan, uses_oidc=uses_oidc)) + "\n"


CI_SYSTEMS: Final = {
    "github": CiSystem(
        "GitHub Actions",
        ".github/workflows/release.yml",
        "the repository secret GATEHOUSE_TOKEN",
        _write_github,
        "select Run workflow on the Actions page, and enter its number",
        "For GHCR, add “packages: write” to the permissions.",
    ),
    "gitlab": CiSystem(
        "GitLab CI",
        ".gitlab-ci.yml",
        "the masked CI/CD variable GATEHOUSE_TOKEN",
        _write_gitlab,
        "select New pipeline, and enter its number in the input “request”",
        "The python image has no Docker.",
    ),
    "circleci": CiSystem(
        "CircleCI",
        ".circleci/config.yml",
        "the project environment variable GATEHOUSE_TOKEN",
        _write_circleci,
        "select Trigger Pipeline, and enter its number in the parameter “request”",
    ),
    "jenkins": CiSystem(
        "Jenkins",
        "Jenkinsfile",
        "a “Secret text” credential with the ID gatehouse",
        _write_jenkins,
        "select Build with Parameters in the default branch, and enter its number",
    ),
    "azure": CiSystem(
        "Azure Pipelines",
        "azure-pipelines.yml",
        "the secret variable GATEHOUSE_TOKEN",
        _write_azure,
        "select Run pipeline, and enter its number",
    ),
    "buildkite": CiSystem(
        "Buildkite",
        ".buildkite/pipeline.yml",
        "GATEHOUSE_TOKEN in the agent's environment hook",
        _write_buildkite,
        "select New Build, and set the variable GATEHOUSE_REQUEST to its number",
    ),
    "shell": CiSystem(
        "Shell script",
        "release.sh",
        "the environment variable GATEHOUSE_TOKEN",
        _write_shell,
        "run the script with its number, such as “sh release.sh CR-12”",
    ),
}
