"""Write a pipeline plan in the syntax of each CI system."""

from collections.abc import Callable, Iterator
from textwrap import indent
from typing import Final, NamedTuple

from integrations.ci_identity.pipelines.plan import SIGN_IN, Job, PipelinePlan

_FULL_HISTORY: Final = "# full history, so that authors cannot approve their own changes"


def _list_variables(plan: PipelinePlan, spaces: int, line: str = '{}: "{}"') -> str:
    return "\n".join(" " * spaces + line.format(*item) for item in plan.variables.items())


def _list_steps(job: Job, before: str, spaces: int, after: str = "") -> str:
    steps = (f"{before}\n{indent(script, ' ' * spaces)}{after}" for script in job.steps)
    return f"\n      {SIGN_IN}\n".join(steps)


def _write_github(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    trigger = f'branches: ["{plan.branch}"]' if plan.branch else 'tags: ["**"]'
    yield f"name: Release\non:\n  push:\n    {trigger}\npermissions:\n  contents: read"
    if uses_oidc:
        yield "  id-token: write"
    yield f"env:\n{_list_variables(plan, 2)}"
    if not uses_oidc:
        yield "  GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}"
    yield "jobs:"
    for job in plan.build_jobs("2h"):
        yield f"  {job.name}:"
        if job.needs:
            yield f"    needs: {job.needs}"
        yield "    runs-on: ubuntu-latest\n    steps:\n      - uses: actions/checkout@v5"
        if not job.needs:
            yield f"        with:\n          fetch-depth: 0  {_FULL_HISTORY}"
        yield _list_steps(job, "      - run: |", 10)


def _write_gitlab(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    rule = f'$CI_COMMIT_BRANCH == "{plan.branch}"' if plan.branch else "$CI_COMMIT_TAG"
    yield f".gatehouse:\n  image: python:3.13\n  rules:\n    - if: {rule}\n  timeout: 3h"
    if uses_oidc:
        yield f"  id_tokens:\n    GATEHOUSE_ID_TOKEN:\n      aud: {plan.variables['GATEHOUSE_URL']}"
    yield f'  variables:\n{_list_variables(plan, 4)}\n    GIT_DEPTH: "0"  {_FULL_HISTORY}'
    for job in plan.build_jobs("2h"):
        yield f"\n{job.name}:\n  extends: .gatehouse"
        yield f"  stage: deploy\n  needs: [{job.needs}]" if job.needs else "  stage: build"
        yield f"  script:\n    - |\n{indent(job.script, ' ' * 6)}"


def _write_circleci(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    jobs = plan.build_jobs("2h")
    yield "version: 2.1\nexecutors:\n  gatehouse:\n    docker:\n      - image: cimg/python:3.13"
    yield f"    environment:\n{_list_variables(plan, 6)}\njobs:"
    for job in jobs:
        yield f"  {job.name}:\n    executor: gatehouse\n    steps:\n      - checkout"
        if plan.builds_image and not job.needs:
            yield "      - setup_remote_docker"
        step = f"      - run:\n          name: {job.name}\n          no_output_timeout: 2h"
        yield _list_steps(job, f"{step}\n          command: |", 12)
    yield "workflows:\n  release:\n    jobs:"
    for job in jobs:
        yield f"      - {job.name}:"
        if job.needs:
            yield f"          requires: [{job.needs}]"
        if plan.branch:
            yield f'          filters: {{branches: {{only: "{plan.branch}"}}}}'
        else:
            yield "          filters: {tags: {only: /.*/}, branches: {ignore: /.*/}}"


def _write_jenkins(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    variable = "GATEHOUSE_ID_TOKEN" if uses_oidc else "GATEHOUSE_TOKEN"
    condition = f"branch '{plan.branch}'" if plan.branch else "buildingTag()"
    yield "// For a multibranch project that discovers tags, without shallow clones."
    if uses_oidc:
        yield '// Requires an "OpenID Connect id token" credential with the ID gatehouse, and the'
        yield "// build-scoped claim templates tag_name = $TAG_NAME and change_id = $CHANGE_ID."
    yield "pipeline {\n  agent any\n  environment {"
    yield _list_variables(plan, 4, "{} = '{}'")
    yield "  }\n  stages {"
    for job in plan.build_jobs("50m"):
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
    yield f"variables:\n{_list_variables(plan, 2)}\njobs:"
    for job in plan.build_jobs("50m"):
        yield f"  - job: {job.name.replace('-', '_')}"
        if job.needs:
            yield f"    dependsOn: {job.needs.replace('-', '_')}"
        yield "    steps:\n      - checkout: self"
        if not job.needs:
            yield f'        fetchDepth: "0"  {_FULL_HISTORY}\n        fetchTags: "true"'
        variables = f"\n        env:\n          {secret}"
        yield _list_steps(job, "      - bash: |\n          set -e", 10, variables)


def _write_buildkite(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    yield f"env:\n{_list_variables(plan, 2)}\nsteps:"
    on_branch = f'build.branch == "{plan.branch}" && build.pull_request.id == null'
    condition = on_branch if plan.branch else "build.tag != null"
    for job in plan.build_jobs("2h"):
        yield f"  - label: {job.name}\n    key: {job.name}\n    if: {condition}"
        if job.needs:
            yield f"    depends_on: {job.needs}"
        script = job.script if job.needs else f"git fetch --tags\n{job.script}"
        yield f"    commands:\n      - |\n{indent(script.replace('$', '$$'), ' ' * 8)}"


def _write_shell(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    yield "#!/bin/sh\n# Run this in a clone with the full history and its tags.\nset -e"
    yield _list_variables(plan, 0, "export {}='{}'")
    yield 'tag=$(git describe --tags --exact-match 2>/dev/null | sed "s/[^A-Za-z0-9.+_-]/-/g")'
    yield 'export GATEHOUSE_VERSION="${GATEHOUSE_VERSION:-$tag}"  # without a tag, the commit'
    jobs = plan.build_jobs("2h")
    names = ["--build", *(environment.name for environment in plan.environments)]
    usage = f'echo "Usage: $0 [{"|".join(names)}]" >&2; exit 2'
    yield "# With an argument, only that job runs."
    yield f"""case "$*" in ""|{"|".join(names)}) ;; *) {usage} ;; esac"""
    for name, job in zip(names, jobs, strict=True):
        is_build = job is jobs[0]
        yield f'\n# {job.name}\nif [ -z "$1" ] || [ "$1" = {name} ]; then ('
        yield f"{indent(job.script, '  ')}\n) {'fi' if is_build else '<&3 & wait $!; fi'}"
        if is_build:
            yield "\n# The next jobs run in the background, so that the shell can stop them when interrupted."
            yield "trap 'kill $!; wait; exit 130' INT\nexec 3<&0"


class CiSystem(NamedTuple):
    """A system that runs pipelines. Its key is also the kind of its OIDC issuer, if it has one.

    Attributes:
        token_location: completes the sentence "Store the token as …".
        image_hint: what the build job lacks for pushing a container image.
    """

    title: str
    file_name: str
    token_location: str
    write: Callable[..., Iterator[str]]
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
        "For GHCR, add “packages: write” to the permissions.",
    ),
    "gitlab": CiSystem(
        "GitLab CI",
        ".gitlab-ci.yml",
        "the masked CI/CD variable GATEHOUSE_TOKEN",
        _write_gitlab,
        "The python image has no Docker.",
    ),
    "circleci": CiSystem(
        "CircleCI",
        ".circleci/config.yml",
        "the project environment variable GATEHOUSE_TOKEN",
        _write_circleci,
    ),
    "jenkins": CiSystem(
        "Jenkins", "Jenkinsfile", "a “Secret text” credential with the ID gatehouse", _write_jenkins
    ),
    "azure": CiSystem(
        "Azure Pipelines",
        "azure-pipelines.yml",
        "the secret variable GATEHOUSE_TOKEN",
        _write_azure,
    ),
    "buildkite": CiSystem(
        "Buildkite",
        ".buildkite/pipeline.yml",
        "GATEHOUSE_TOKEN in the agent's environment hook",
        _write_buildkite,
    ),
    "shell": CiSystem(
        "Shell script", "release.sh", "the environment variable GATEHOUSE_TOKEN", _write_shell
    ),
}
