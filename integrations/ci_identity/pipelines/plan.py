"""The jobs of a project's pipeline, derived from its current configuration."""

import shlex
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from django.conf import settings

from catalog.models import ArtifactKind, Environment, Project
from releases.clearance.queue_order import PIPELINE_EXECUTOR
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document.descriptions import get_required_reports

DEFAULT_BUILD_OUTPUT: Final = "image.json"
_DOWNLOAD: Final = 'curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse'
_FAIL_OPEN: Final = (
    "export GATEHOUSE_FAIL_OPEN=1  # report-only: remove this line before you enforce"
)
_TRY_DOWNLOAD: Final = (
    _FAIL_OPEN,
    f"{{ {_DOWNLOAD} --max-time 3 && python3 gatehouse --version; }} || rm -f gatehouse",
)
"""``--version`` detects a proxy's error page."""
_EXIT_ON_INTERRUPT: Final = "trap 'exit 130' INT  # otherwise Bash continues after a cancellation"
_WAITING_COMMANDS: Final = ("python3 gatehouse request", "python3 gatehouse deploy")
_QUEUE_TIMEOUT: Final = "30m"
"""The wait for earlier deployments, after the sign-in. Cloud credentials often last one hour."""
SIGN_IN: Final = (
    "# Sign in to your cloud here, so that its credentials do not expire during the wait."
)


class Job(NamedTuple):
    """Shell commands that stop at the first error, and the name of the job that must succeed first.

    Attributes:
        deploy: the commands that follow the approval and the sign-in to a cloud, whose credentials
            would expire during the wait. They repeat the earlier commands that they depend on.
    """

    name: str
    commands: Sequence[str]
    needs: str = ""
    deploy: Sequence[str] = ()

    @property
    def script(self) -> str:
        """All commands as one script."""
        if not self.deploy:
            return _join(self.commands)
        rest = [command for command in self.deploy if command not in self.commands]
        return _join([_EXIT_ON_INTERRUPT, *self.commands, SIGN_IN, *rest])

    @property
    def steps(self) -> list[str]:
        """The scripts for a system in which signing in is a step of its own, between them."""
        return [_join(commands) for commands in (self.commands, self.deploy) if commands]


def _join(commands: Sequence[str]) -> str:
    """A cancellation may signal only the shell, so a CLI that waits or deploys last replaces it."""
    *first, last = commands
    return "\n".join([*first, f"exec {last}" if last.startswith(_WAITING_COMMANDS) else last])


class PipelinePlan:
    """A build job, then one job for each environment in promotion order.

    Attributes:
        reports: the titles of the reports that any environment requires.
        branch: the branch whose commits are released; empty to release tags.
    """

    def __init__(self, project: Project) -> None:
        self.project = project
        self.environments = list(
            project.environments.in_use().select_related("target").order_by("position")
        )
        self.branch: str = project.pipeline_settings.get("branch", "")
        self._output = project.pipeline_settings.get("build_output") or DEFAULT_BUILD_OUTPUT
        self.builds_image = self._output.endswith(".json")
        images = project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("name")
        self._images = list(images.values_list("name", flat=True)) if self.builds_image else []
        kinds = (
            [ArtifactKind.IMAGE] if self.builds_image else [ArtifactKind.FILE, ArtifactKind.PACKAGE]
        )
        policies = [
            row.policy for row in get_effective_policies(self.environments).values() if row.policy
        ]
        self.reports = sorted(
            {
                title
                for policy in policies
                for kind in kinds
                for title in get_required_reports(policy, kind)
            }
        )

    @property
    def variables(self) -> dict[str, str]:
        """The environment variables of all jobs."""
        since = self.project.pipeline_settings.get("running_version")
        return {
            "GATEHOUSE_URL": str(settings.PUBLIC_URL).rstrip("/"),
            "GATEHOUSE_PROJECT": self.project.slug,
            **({"GATEHOUSE_SINCE": since} if since else {}),
        }

    @property
    def outputs(self) -> list[str]:
        """The files that the build command writes, one for each artifact."""
        return (
            [f"{name}.json" for name in self._images] if len(self._images) > 1 else [self._output]
        )

    @property
    def runs_deploy_command(self) -> bool:
        return any(map(_is_pipeline_target, self.environments))

    @property
    def fails_open(self) -> bool:
        return any(environment.report_only for environment in self.environments)

    def build_jobs(self, timeout: str) -> list[Job]:
        """Return the jobs. Each waits for an approval for at most ``timeout``."""
        jobs = [Job("build", list(self._build()))]
        for environment in self.environments:
            jobs.append(_build_deploy_job(environment, timeout, jobs[-1].name))
        return jobs

    def _build(self) -> Iterator[str]:
        yield "./build.sh  # your build and tests"
        # An enforced first environment would stop the pipeline during an outage anyway.
        fails_open = bool(self.environments) and self.environments[0].report_only
        yield from [*_TRY_DOWNLOAD, _without_cli("exit 0")] if fails_open else [_DOWNLOAD]
        for output, image in zip(self.outputs, self._images or [""], strict=True):
            reports = f"reports/{image}/*" if len(self._images) > 1 else "reports/*"
            options = (["--name", image] if image else []) + (
                ["--report", reports] if self.reports else []
            )
            yield f"python3 gatehouse register {output} {shlex.join(options)}".strip()
        yield "python3 gatehouse release"


def _is_pipeline_target(environment: Environment) -> bool:
    target = getattr(environment, "target", None)
    return target is not None and target.executor == PIPELINE_EXECUTOR


def _build_deploy_job(environment: Environment, timeout: str, needs: str) -> Job:
    name, command = environment.name, f"./deploy.sh {environment.name}"
    is_pipeline = _is_pipeline_target(environment)
    until = " --for queued" if is_pipeline else ""
    wait = f"python3 gatehouse request {name} --wait{until} --timeout {timeout}"
    deploy = [f"python3 gatehouse deploy {name} --timeout {_QUEUE_TIMEOUT} -- {command}"]
    fallback = _without_cli(f"exec {command}")
    if not environment.report_only:
        commands = [_DOWNLOAD, wait]
    elif is_pipeline:
        is_needed = '[ -s gatehouse ] || [ "${GATEHOUSE_FAIL_OPEN:-}" != 1 ]'
        commands = [*_TRY_DOWNLOAD, f"if {is_needed}; then {wait}; fi"]
        deploy = [_FAIL_OPEN, fallback, *deploy]
    else:
        commands = [*_TRY_DOWNLOAD, fallback, wait]
    return Job(f"deploy-{name}", commands, needs, deploy if is_pipeline else ())


def _without_cli(fallback: str) -> str:
    """Removing the variable also disables the fallback."""
    return f'if [ ! -s gatehouse ] && [ "${{GATEHOUSE_FAIL_OPEN:-}}" = 1 ]; then {fallback}; fi'
