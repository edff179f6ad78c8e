"""What a generated job does with GATEHOUSE_FAIL_OPEN=1 while Gatehouse, and so its CLI, is unavailable.

A version that was deployed before gets its stored files. Only a report-only environment gets a new build.
"""

from collections.abc import Iterator
from typing import Final

from catalog.models import Environment, Tier
from integrations.ci_identity.pipelines.plan import PipelinePlan, is_pipeline_target

PROCEDURE: Final = "See docs/guides/rollback.md in the manual."
_COPY_COMMANDS: Final = {"s3": "aws s3 cp {} {}", "gs": "gcloud storage cp {} {}"}
_CURL: Final = "curl -fsSL --netrc-optional {} -o {}"


def is_deployed_during_outage(plan: PipelinePlan, environment: Environment) -> bool:
    """Restoring production must not downgrade staging, or depend on a build that a hotfix skipped there."""
    if environment.report_only or environment.tier == Tier.PRODUCTION:
        return True
    return not any(
        row.tier == Tier.PRODUCTION for row in filter(is_pipeline_target, plan.environments)
    )


def prepare_build(plan: PipelinePlan, environment: Environment) -> Iterator[str]:
    """Yield the commands that provide the build of ``$GATEHOUSE_RELEASE``, or stop the job."""
    otherwise = _handle_missing_build(plan, environment)
    if not plan.build_store:
        yield from filter(None, [otherwise])
        return
    store, name = plan.shell_build_store, environment.name
    checksums = f"{store}/deployed/$GATEHOUSE_PROJECT/{name}/$GATEHOUSE_RELEASE.sha256"
    yield f"if {_copy(checksums, 'build.sha256')}; then  # it was deployed here before"
    yield from (f"  {command}" for command in remove_old_builds(plan))
    yield "  while read -r hash file; do"
    yield '    mkdir -p "$(dirname "$file")"; name=$(basename "$file")'
    yield f"    {_copy(f'{store}/$hash/$name', '$file')} || exit"
    yield "  done < build.sha256"
    yield "  sha256sum -c build.sha256 || exit"
    yield f'  echo "Deploying the stored build. Afterward, run gatehouse record-fix {name}."'
    yield f"else {otherwise}; fi"


def remove_old_builds(plan: PipelinePlan) -> list[str]:
    """In a reused workspace, a pattern would also match the files of other versions."""
    return [f"rm -f {plan.outputs[0]}"] if plan.build_store and "*" in plan.outputs[0] else []


def _handle_missing_build(plan: PipelinePlan, environment: Environment) -> str:
    if not environment.report_only:
        problem = f"Gatehouse is down, and this job has no build that {environment.name} ran."
        return f'echo "{problem} {PROCEDURE}" >&2; exit 3'
    return f"[ -e {plan.outputs[0]} ] || ./build.sh" if plan.builds_file else ""


def _copy(source: str, target: str) -> str:
    scheme, is_uri, _ = source.partition("://")
    command = _COPY_COMMANDS.get(scheme, _CURL) if is_uri else "cp {} {}"
    return command.format(f'"{source}"', f'"{target}"')
