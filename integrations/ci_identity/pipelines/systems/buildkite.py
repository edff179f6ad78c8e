"""Buildkite. Source: buildkite.com/docs, "Command step" and "Using conditionals"."""

from collections.abc import Iterator
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import CiSystem, list_variables, select_token

_REQUEST: Final = 'build.env("GATEHOUSE_REQUEST")'


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    yield f"env:\n{list_variables(plan, 2)}\nsteps:"
    for job in build_jobs(plan, timeout="2h", tag="$BUILDKITE_TAG"):
        yield f"  - label: {job.name}\n    key: {job.name}\n    if: {_build_condition(plan, job)}"
        script = select_token(job.script, plan, job, uses_oidc=uses_oidc)
        if job.needs:
            yield f"    depends_on: {job.needs}"
        else:
            script = f"git fetch --tags\n{script}"
        yield f"    commands:\n      - |\n{indent(script.replace('$', '$$'), ' ' * 8)}"


def _build_condition(plan: PipelinePlan, job: Job) -> str:
    if job.is_manual:
        return f"{_REQUEST} != null"
    ref = "build.tag != null"
    if plan.branch:
        ref = f'build.branch == "{plan.branch}" && build.pull_request.id == null'
    return f'{ref} && build.source != "schedule" && {_REQUEST} == null'


SYSTEM: Final = CiSystem(
    title="Buildkite",
    write=_write,
    file_name=".buildkite/pipeline.yml",
    token_location="GATEHOUSE_TOKEN in the agent's environment hook",
    deploy_token_location="GATEHOUSE_DEPLOY_TOKEN in the agent's environment hook",
    manual_run="select New Build, and set the variables GATEHOUSE_REQUEST and GATEHOUSE_ENVIRONMENT",
    existing_jobs="Give it a pipeline of its own, which neither skips nor cancels intermediate builds. "
    "In a shared one, every deployment would run your other steps.",
    no_build_hint="To release tags, turn on “Build tags” in the pipeline's settings.",
    updates=(
        (
            "Move the Gatehouse steps to a pipeline of their own, so that a deployment runs no other "
            "step. Then update the OIDC trust."
        ),
        (
            "Copy the pipeline again. It builds no release on a schedule, and a run for one request "
            "needs `GATEHOUSE_ENVIRONMENT`."
        ),
    ),
)
