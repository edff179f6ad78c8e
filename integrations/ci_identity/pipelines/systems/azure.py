"""Azure Pipelines. Source: learn.microsoft.com, "YAML schema reference" and "Deployment jobs"."""

from collections.abc import Iterator
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import (
    FULL_HISTORY,
    INPUTS,
    CiSystem,
    list_steps,
    list_variables,
    uses_deploy_token,
)

_IF_REQUEST: Final = "${{ if ne(parameters.request, 'none') }}:"
_IF_NO_REQUEST: Final = "${{ if eq(parameters.request, 'none') }}:"

_RUN_NAME: Final = (
    "${{ replace(format('{0}_{1}_', parameters.request, parameters.dispatch_id), 'none_', '') }}"
    "$(Date:yyyyMMdd).$(Rev:r)"
)
"""Azure's usual name, after the request and the ID by which a trigger finds its run."""


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    """A run contains only its own stages, because Azure checks the environments of all of them."""
    kind, pattern = ("branches", plan.branch) if plan.branch else ("tags", "*")
    yield f'trigger:\n  {kind}: {{include: ["{pattern}"]}}\npr: none\npool:\n  vmImage: ubuntu-latest'
    yield "parameters:"
    for name, text in INPUTS.items():  # the Run pipeline form accepts no empty value
        yield f'  - {{name: {name}, displayName: "{text}", type: string, default: none}}'
    yield f"name: {_RUN_NAME}"
    yield f"variables:\n{list_variables(plan, 2)}"
    yield "  GATEHOUSE_REQUEST: ${{ parameters.request }}"
    yield "  GATEHOUSE_ENVIRONMENT: ${{ parameters.environment }}\nstages:"
    for stage in build_jobs(plan, timeout="50m", tag="${BUILD_SOURCEBRANCH#refs/tags/}"):
        if not stage.needs:
            yield f"  - {_IF_REQUEST if stage.is_manual else _IF_NO_REQUEST}"
        yield indent("\n".join(_write_stage(plan, stage, uses_oidc=uses_oidc)), " " * 6)


def _write_stage(plan: PipelinePlan, stage: Job, *, uses_oidc: bool) -> Iterator[str]:
    yield f"- stage: {_to_identifier(stage.name)}\n  dependsOn: [{_to_identifier(stage.needs)}]"
    if not (stage.needs or stage.is_manual):
        is_released = "startsWith(variables['Build.SourceBranch'], 'refs/tags/')"
        if plan.branch:
            is_released = f"eq(variables['Build.SourceBranch'], 'refs/heads/{plan.branch}')"
        yield f"  condition: and({is_released}, ne(variables['Build.Reason'], 'Schedule'))"
    yield "  jobs:"
    for job in stage.split():
        environment = "${{ parameters.environment }}" if job.is_manual else job.environment
        steps = "\n".join(_write_steps(plan, job, uses_oidc=uses_oidc))
        yield f"    - {'deployment' if environment else 'job'}: {_to_identifier(job.name)}"
        if job.needs != stage.needs:
            yield f"      dependsOn: {_to_identifier(job.needs)}"
        if environment:
            yield f'      environment: "{environment}"'
            yield "      strategy:\n        runOnce:\n          deploy:"
        yield indent(steps, " " * (12 if environment else 6))


def _write_steps(plan: PipelinePlan, job: Job, *, uses_oidc: bool) -> Iterator[str]:
    secret = "GATEHOUSE_TOKEN: $(GATEHOUSE_TOKEN)"
    if uses_oidc:
        secret = "SYSTEM_ACCESSTOKEN: $(System.AccessToken)"
    elif uses_deploy_token(plan, job, uses_oidc=uses_oidc):
        secret = "GATEHOUSE_TOKEN: $(GATEHOUSE_DEPLOY_TOKEN)"
    yield "steps:\n  - checkout: self"
    if not job.needs:
        yield f'    fetchDepth: "0"  {FULL_HISTORY}\n    fetchTags: "true"'
    yield list_steps(job.steps, "  - bash: |\n      set -e", 6, f"\n    env:\n      {secret}")


def _to_identifier(name: str) -> str:
    return name.replace("-", "_")


SYSTEM: Final = CiSystem(
    title="Azure Pipelines",
    write=_write,
    file_name="azure-pipelines.yml",
    token_location="the secret variable GATEHOUSE_TOKEN",
    deploy_token_location="the secret variable GATEHOUSE_DEPLOY_TOKEN",
    manual_run="select Run pipeline, and enter its number and environment",
    existing_jobs="Give it a pipeline of its own. In a shared one, every deployment would run your "
    "other stages.",
    environment_hint="Each deployment runs in the Azure environment of the same name. Create them under "
    "Pipelines > Environments, and permit this pipeline to use them.",
    updates=(
        (
            "Move the Gatehouse stages to a pipeline of their own, so that a deployment runs no other "
            "stage. Then update the OIDC trust."
        ),
        (
            "Copy the pipeline again before you add a trigger, which needs its new parameters. It names "
            "each deployment's `environment`, and builds no release on a schedule."
        ),
    ),
)
