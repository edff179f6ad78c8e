"""The shell commands of a pipeline's jobs. They work in both report-only and enforced mode."""

import shlex
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from catalog.models import Environment
from integrations.ci_identity.pipelines.outage import (
    PROCEDURE,
    is_deployed_during_outage,
    prepare_build,
    remove_old_builds,
)
from integrations.ci_identity.pipelines.plan import PipelinePlan, is_pipeline_target

SIGN_IN: Final = (
    "# Sign in to your cloud here, so that its credentials do not expire during the wait."
)
MANUAL_JOB: Final = "run-request"
_CLI: Final = "python3 gatehouse"
_FAILS_OPEN: Final = '[ "${GATEHOUSE_FAIL_OPEN:-}" = 1 ]'
_IS_OUTAGE: Final = f"[ ! -s gatehouse ] && {_FAILS_OPEN}"
_CURL_CLI: Final = 'curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse'
_DOWNLOAD: Final = (
    f'{_CURL_CLI} ||\n  {{ echo "Cannot reach Gatehouse. {PROCEDURE}" >&2; exit 3; }}'
)
_TRY_DOWNLOAD: Final = (
    f"if {_FAILS_OPEN}; then  # continue during an outage\n"
    f"  {{ {_CURL_CLI} --max-time 3 && {_CLI} --version; }} || rm -f gatehouse\n"
    f"else {_DOWNLOAD}; fi"
)
"""``--version`` detects a proxy's error page."""
_EXIT_ON_INTERRUPT: Final = "trap 'exit 130' INT  # otherwise Bash continues after a cancellation"
_QUEUE_TIMEOUT: Final = "15m"
"""The wait for earlier deployments, after the sign-in. Cloud credentials and jobs often last one hour."""


class Job(NamedTuple):
    """Shell commands that stop at the first error, and the name of the job that must succeed first.

    Attributes:
        deploy: the commands that follow the approval and the sign-in to a cloud, whose credentials
            would expire during the wait.
        environment: where it runs the team's deployment command. The manual job's is an input.
    """

    name: str
    commands: Sequence[str]
    needs: str = ""
    deploy: Sequence[str] = ()
    environment: str = ""

    @property
    def is_manual(self) -> bool:
        """Whether it runs alone, for the request in GATEHOUSE_REQUEST. The other jobs run without one."""
        return self.name == MANUAL_JOB

    @property
    def script(self) -> str:
        """All commands as one script."""
        if not self.deploy:
            return _join(self.commands)
        return _join([_EXIT_ON_INTERRUPT, *self.commands, SIGN_IN, *self.deploy])

    @property
    def steps(self) -> list[str]:
        """The scripts for a system in which signing in is a step of its own, between them."""
        return [_join(commands) for commands in (self.commands, self.deploy) if commands]

    def split(self) -> list[Job]:
        """Wait in a job of its own, so that a job's time limit cannot cut the deployment short."""
        if not self.environment:
            return [self]
        wait = Job(self.name.replace("deploy", "wait", 1), self.commands, self.needs)
        return [wait, self._replace(commands=[_TRY_DOWNLOAD], needs=wait.name)]


def _join(commands: Sequence[str]) -> str:
    """A cancellation may signal only the shell, so a CLI that waits or deploys last replaces it."""
    *first, last = commands
    if " --timeout " in last:
        last = last.replace(_CLI, f"exec {_CLI}")
    return "\n".join([*first, last])


def build_jobs(
    plan: PipelinePlan, *, timeout: str, tag: str, is_given_environment: bool = True
) -> list[Job]:
    """Return the build, each environment's job unless Gatehouse starts it, and the manual job.

    Args:
        timeout: how long a job waits for an approval.
        tag: the shell expression for the tag that is being built.
        is_given_environment: whether the manual job gets GATEHOUSE_ENVIRONMENT, by which the CI
            system chooses its secrets. Otherwise it deploys to the request's environment.
    """
    label = (
        f'printf %s "{tag}" | tr -c "A-Za-z0-9.+_-" -'
        if tag and not plan.branch
        else "git rev-parse --short=12 HEAD"
    )
    export = f'export GATEHOUSE_RELEASE="${{GATEHOUSE_VERSION:-$({label})}}"'
    if plan.is_triggered:
        jobs = [Job("build", list(_build_and_request(plan, export)))]
    else:
        jobs = [Job("build", list(_build(plan, during_outage="exit 0")))]
        for environment in plan.environments:
            jobs.append(
                _build_environment_job(plan, environment, timeout, export)._replace(
                    needs=jobs[-1].name
                )
            )
    if plan.runs_deploy_command:
        jobs.append(_build_manual_job(plan, is_given_environment=is_given_environment))
    return jobs


def _build_manual_job(plan: PipelinePlan, *, is_given_environment: bool) -> Job:
    """The sign-in precedes the checkout, because an earlier release may lack the files that it uses."""
    checkout = f'{_CLI} checkout "$GATEHOUSE_REQUEST"{"" if plan.branch else " --tags"}'
    check = f'{checkout} --dry-run --environment "$GATEHOUSE_ENVIRONMENT"'
    if not is_given_environment:
        check = f"GATEHOUSE_ENVIRONMENT=$({checkout} --dry-run)"
    deploy = _deploy(plan, '"$GATEHOUSE_ENVIRONMENT"', ' --request "$GATEHOUSE_REQUEST"')
    return Job(MANUAL_JOB, [_DOWNLOAD, check], deploy=[checkout, *remove_old_builds(plan), deploy])


def _build(plan: PipelinePlan, *, during_outage: str) -> Iterator[str]:
    yield _TRY_DOWNLOAD
    handle_outage = f"if {_IS_OUTAGE}; then {during_outage}; fi"
    builds_during_outage = any(row.report_only for row in plan.environments)
    if not builds_during_outage:
        yield handle_outage
    yield f"if [ ! -s gatehouse ] || ! {_CLI} can-skip-build; then"
    yield from (f"  {command}" for command in remove_old_builds(plan))
    if plan.model:
        yield f"  rm -rf {plan.model_folder}"
    yield "  ./build.sh  # your build and tests"
    if builds_during_outage:
        yield f"  {handle_outage}"
    upload = f' --upload "{plan.shell_build_store}"' if plan.build_store else ""
    for output, image in zip_longest(plan.outputs, plan.images):
        reports = f"reports/{image}/*" if len(plan.images) > 1 else "reports/*"
        options = (["--name", image] if image else []) + (
            ["--report", reports] if plan.reports else []
        )
        yield f"  {_CLI} register {output} {shlex.join([*options, '--rebuild'])}{upload}"
    yield from (f"  {command}" for command in _register_model(plan))
    yield f"  {_CLI} {shlex.join(['release', *_select_artifacts(plan)])}\nfi"


def _register_model(plan: PipelinePlan) -> list[str]:
    """The model gets the build's version, so that the release includes it."""
    if not plan.model:
        return []
    folder = plan.model_folder
    return [
        f"model_uri=$(cat {folder}/uri.txt)",
        (
            f'{_CLI} register {folder}/files --kind model --name {plan.model} --uri "$model_uri" '
            f"--report {folder}/metrics.json --report-kind metrics --rebuild"
        ),
    ]


def _select_artifacts(plan: PipelinePlan) -> list[str]:
    """An imported chart or image can have the same version as the build."""
    has_unnamed_output = len(plan.outputs) > len(plan.images)
    if has_unnamed_output or not plan.has_other_content:
        return []
    names = filter(None, [*plan.images, plan.model])
    return [word for name in names for word in ("--artifact", name)]


def _build_and_request(plan: PipelinePlan, export: str) -> Iterator[str]:
    yield f"deploy_during_outage() {{\n  {export}"
    for environment in filter(is_pipeline_target, plan.environments):
        if not is_deployed_during_outage(plan, environment):
            continue
        yield from (f"  {command}" for command in prepare_build(plan, environment))
        yield f"  GATEHOUSE_ENVIRONMENT={environment.name} ./deploy.sh {environment.name} || exit"
    yield "  exit 0\n}"
    yield from _build(plan, during_outage="deploy_during_outage")
    yield f"{_CLI} request {plan.environments[0].name} --no-downgrade --detach ||"
    yield f"  {{ [ $? = 3 ] && {_FAILS_OPEN} && deploy_during_outage; exit 1; }}"


def _build_environment_job(
    plan: PipelinePlan, environment: Environment, timeout: str, export: str
) -> Job:
    name = environment.name
    request = f"{_CLI} request {name} --wait"
    options = f"--timeout {timeout} --no-downgrade"
    if not is_pipeline_target(environment):
        return Job(f"deploy-{name}", [_DOWNLOAD, f"{request} {options}"])
    wait = f"if [ -s gatehouse ]; then {request} --for queued {options}; fi"
    during_outage = [f'echo "Gatehouse is down, so {name} stays as it is."; exit 0']
    if is_deployed_during_outage(plan, environment):
        during_outage = [
            f"{export} GATEHOUSE_ENVIRONMENT={name}",
            *prepare_build(plan, environment),
            f"exec ./deploy.sh {name}",
        ]
    fallback = [
        f"if {_IS_OUTAGE if environment.report_only else _detect_outage(name)}; then",
        *(f"  {command}" for command in during_outage),
        "fi",
    ]
    deploy = [*fallback, _deploy(plan, name)]
    return Job(f"deploy-{name}", [_TRY_DOWNLOAD, wait], deploy=deploy, environment=name)


def _detect_outage(environment: str) -> str:
    """If only the API is down, ``deploy`` would fail open with whatever the workspace has."""
    probe = f"""{_CLI} status {environment} --output json | grep -q '"failed_open": true'"""
    return f"{_FAILS_OPEN} &&\n  {{ [ ! -s gatehouse ] || {probe}; }}"


def _deploy(plan: PipelinePlan, environment: str, request: str = "") -> str:
    files = f" --fetch --verify {shlex.quote(plan.outputs[0])}" if plan.builds_file else ""
    files += f' --save-checksums "{plan.shell_build_store}"' if plan.build_store else ""
    options = f"{request} --timeout {_QUEUE_TIMEOUT} --no-downgrade{files}"
    return f"{_CLI} deploy {environment}{options} -- ./deploy.sh {environment}"
