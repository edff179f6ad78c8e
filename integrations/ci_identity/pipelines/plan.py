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


class Job(NamedTuple):
    """Shell commands that stop at the first error, and the name of the job that must succeed first."""

    name: str
    commands: Sequence[str]
    needs: str = ""

    @property
    def script(self) -> str:
        return "\n".join(self.commands)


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
            jobs.append(
                Job(
                    f"deploy-{environment.name}", list(_deploy(environment, timeout)), jobs[-1].name
                )
            )
        return jobs

    def _build(self) -> Iterator[str]:
        yield "./build.sh  # your build and tests"
        # An enforced first environment would stop the pipeline during an outage anyway.
        fails_open = bool(self.environments) and self.environments[0].report_only
        yield from _download_or("exit 0") if fails_open else [_DOWNLOAD]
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


def _deploy(environment: Environment, timeout: str) -> Iterator[str]:
    name, command = environment.name, f"./deploy.sh {environment.name}"
    yield from _download_or(f"exec {command}") if environment.report_only else [_DOWNLOAD]
    if _is_pipeline_target(environment):
        yield f"python3 gatehouse request {name}"
        yield f"python3 gatehouse deploy {name} --timeout {timeout} -- {command}"
    else:
        yield f"python3 gatehouse request {name} --wait --timeout {timeout}"


def _download_or(fallback: str) -> list[str]:
    """Removing the variable also disables the fallback. ``--version`` detects a proxy's error page."""
    return [
        "export GATEHOUSE_FAIL_OPEN=1  # report-only: remove this line before you enforce",
        f"{{ {_DOWNLOAD} --max-time 3 && python3 gatehouse --version; }} || rm -f gatehouse",
        f'if [ ! -s gatehouse ] && [ "${{GATEHOUSE_FAIL_OPEN:-}}" = 1 ]; then {fallback}; fi',
    ]
