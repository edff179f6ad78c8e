"""GitHub Actions. Source: docs.github.com, "Workflow syntax for GitHub Actions"."""

from collections.abc import Iterator
from typing import Final

from common.github_access import GITHUB_APP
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


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    trigger = f'branches: ["{plan.branch}"]' if plan.branch else 'tags: ["**"]'
    # Other workflows follow a workflow by its name (workflow_run), so it must be unique.
    yield f"name: Gatehouse {plan.project.slug}\non:\n  push:\n    {trigger}"
    if plan.runs_deploy_command:
        yield "  workflow_dispatch:\n    inputs:"
        for name, text in INPUTS.items():
            is_required = "false" if name == "dispatch_id" else "true"
            yield f'      {name}: {{description: "{text}", required: {is_required}}}'
        yield "run-name: ${{ inputs.request }} ${{ inputs.dispatch_id }}"
    yield "permissions:\n  contents: read"
    if uses_oidc:
        yield "  id-token: write"
    yield f"env:\n{list_variables(plan, 2)}"
    yield "  GATEHOUSE_FAIL_OPEN: ${{ vars.GATEHOUSE_FAIL_OPEN }}"
    if not uses_oidc:
        yield "  GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}"
    yield "jobs:"
    prefix = GITHUB_APP.load().get_environment_prefix(plan.project.pk)
    for job in build_jobs(plan, timeout="2h", tag="$GITHUB_REF_NAME"):
        yield f"  {job.name}:"
        yield from _write_conditions(plan, job, prefix)
        if uses_deploy_token(plan, job, uses_oidc=uses_oidc):
            yield "      GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_DEPLOY_TOKEN || secrets.GATEHOUSE_TOKEN }}"
        yield "    runs-on: ubuntu-latest\n    steps:\n      - uses: actions/checkout@v5"
        if not job.needs:
            yield f"        with:\n          fetch-depth: 0  {FULL_HISTORY}"
        yield list_steps(job.steps, f"      - name: {job.name}\n        run: |", 10)


def _write_conditions(plan: PipelinePlan, job: Job, environment_prefix: str) -> Iterator[str]:
    """The conditions repeat the events, so that they hold if the team adds others to the workflow."""
    if job.is_manual:
        yield "    if: github.event_name == 'workflow_dispatch'"
        yield f"    environment: {environment_prefix}${{{{ inputs.environment }}}}\n    env:"
        yield "      GATEHOUSE_REQUEST: ${{ inputs.request }}"
        yield "      GATEHOUSE_ENVIRONMENT: ${{ inputs.environment }}"
    elif job.needs:
        yield f"    needs: {job.needs}"
    elif plan.branch:
        yield f"    if: github.event_name == 'push' && github.ref == 'refs/heads/{plan.branch}'"
    else:
        yield "    if: github.event_name == 'push' && startsWith(github.ref, 'refs/tags/')"
    if job.environment:
        yield f'    environment: "{environment_prefix}{job.environment}"'


SYSTEM: Final = CiSystem(
    title="GitHub Actions",
    write=_write,
    file_name=".github/workflows/release.yml",
    token_location="the repository secret GATEHOUSE_TOKEN",
    deploy_token_location="the repository secret GATEHOUSE_DEPLOY_TOKEN",
    manual_run="select Run workflow on the Actions page, and enter its number and environment",
    existing_jobs="Keep it in a file of its own. In a shared workflow, every deployment would run "
    "your other jobs, and their `concurrency` could cancel it.",
    environment_hint="Each deployment runs in the GitHub environment that it names, and gets its "
    "secrets. If you limit an environment to some refs, allow the default branch and what you release.",
    image_hint="For GHCR, add `packages: write` to the permissions.",
    no_build_hint="A tag or commit that a workflow pushes with its own GITHUB_TOKEN starts no "
    "workflow. Push it with a GitHub App's token, such as from actions/create-github-app-token.",
    updates=(
        (
            "Give the Gatehouse jobs a workflow of their own, so that a deployment runs no other job. "
            "If you rename the file, also change the trigger's URL."
        ),
        (
            "Copy the deployment jobs again. They name their `environment`, and `run-request` has a "
            "place for a sign-in step."
        ),
    ),
)
