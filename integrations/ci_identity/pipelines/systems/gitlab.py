"""GitLab CI. A project has one pipeline, so ours includes the team's, except in a deployment run.

Sources: docs.gitlab.com, "CI/CD YAML syntax reference"; in GitLab's source, ``lib/gitlab/ci/config.rb``
(inputs are replaced before includes are chosen) and ``cancel_redundant_pipelines_service.rb``.
"""

from collections.abc import Iterator
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import (
    FULL_HISTORY,
    INPUTS,
    CiSystem,
    list_variables,
    select_token,
)

_OWN_JOBS_FILE: Final = ".gitlab/ci/jobs.yml"
_WORKFLOW_FILE: Final = ".gitlab/ci/gatehouse-workflow.yml"
_WORKFLOW: Final = """\
workflow:
  name: $GATEHOUSE_RUN_NAME
  auto_cancel:
    on_new_commit: none
"""
"""In the main file, this would also replace the team's settings for all other pipelines."""
_WORKFLOW_WARNING: Final = (
    f"[ -e {_WORKFLOW_FILE} ] ||\n"
    f'  echo "Warning: without {_WORKFLOW_FILE}, a commit can cancel this job."'
)
# The trigger kind "gitlab" sends the request as a variable instead of an input.
_HAS_REQUEST: Final = '"$[[ inputs.request ]]" != "" || $GATEHOUSE_REQUEST'
_HAS_NO_REQUEST: Final = '"$[[ inputs.request ]]" == "" && $GATEHOUSE_REQUEST == null'
_IS_OWN_REQUEST: Final = (
    '$GATEHOUSE_REQUEST && ($GATEHOUSE_REQUEST_PROJECT == "" || '
    "$GATEHOUSE_REQUEST_PROJECT == $GATEHOUSE_PROJECT)"
)
_INPUTS: Final = INPUTS | {"request_project": "Its project, if several use this repository"}


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    if plan.runs_deploy_command:
        yield from _write_inputs()
    yield f"include:\n  - local: {_OWN_JOBS_FILE}  # your own jobs\n    rules:"
    yield f"      - exists: [{_OWN_JOBS_FILE}]"
    if plan.runs_deploy_command:
        yield f"        if: '{_HAS_NO_REQUEST}'"
        yield f"  - local: {_WORKFLOW_FILE}\n    rules:\n      - exists: [{_WORKFLOW_FILE}]"
        yield f"        if: '{_HAS_REQUEST}'"
    yield from _write_template(plan, uses_oidc=uses_oidc)
    for job in build_jobs(plan, timeout="2h", tag="$CI_COMMIT_TAG"):
        yield f"\n{plan.name}-{job.name}:\n  extends: .{plan.name}"
        yield from _write_conditions(plan, job)
        script = select_token(job.script, plan, job, uses_oidc=uses_oidc)
        if job.is_manual:
            script = f"{_WORKFLOW_WARNING}\n{script}"
        yield f"  script:\n    - |\n{indent(script, ' ' * 6)}"


def _write_inputs() -> Iterator[str]:
    """The pattern keeps a value from changing the rules that contain it."""
    yield "spec:  # needs GitLab 17.11\n  inputs:"
    for name, text in _INPUTS.items():
        yield f"""    {name}: {{description: "{text}", default: "", regex: '^[\\w-]*$'}}"""
    yield "---\nvariables:"
    yield '  GATEHOUSE_RUN_NAME: "$[[ inputs.request ]] $[[ inputs.dispatch_id ]]"'


def _write_template(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    """A deployment run does not load the team's defaults, so no job of ours inherits them."""
    ref = f'$CI_COMMIT_BRANCH == "{plan.branch}"' if plan.branch else "$CI_COMMIT_TAG"
    yield f"\n.{plan.name}:\n  image: python:3.14\n  stage: deploy"
    yield "  inherit: {default: false, variables: false}\n  interruptible: false\n  timeout: 3h"
    yield f'  rules:\n    - if: $CI_PIPELINE_SOURCE == "push" && {ref}'
    if uses_oidc:
        yield f"  id_tokens:\n    GATEHOUSE_ID_TOKEN:\n      aud: {plan.variables['GATEHOUSE_URL']}"
    yield f'  variables:\n{list_variables(plan, 4)}\n    GIT_DEPTH: "0"  {FULL_HISTORY}'


def _write_conditions(plan: PipelinePlan, job: Job) -> Iterator[str]:
    if job.needs:
        yield f"  needs: [{plan.name}-{job.needs}]"
    if job.environment:
        yield f'  environment: "{job.environment}"'
    if job.is_manual:
        yield f"  rules:\n    - if: {_IS_OWN_REQUEST}\n  environment: $GATEHOUSE_ENVIRONMENT"
        yield '  variables:\n    GATEHOUSE_REQUEST: "$[[ inputs.request ]]"'
        yield '    GATEHOUSE_ENVIRONMENT: "$[[ inputs.environment ]]"'
        yield '    GATEHOUSE_REQUEST_PROJECT: "$[[ inputs.request_project ]]"'


SYSTEM: Final = CiSystem(
    title="GitLab CI",
    write=_write,
    file_name=".gitlab-ci.yml",
    has_fixed_file_name=True,
    included_files=(_OWN_JOBS_FILE, _WORKFLOW_FILE),
    deployment_files={_WORKFLOW_FILE: _WORKFLOW},
    token_location="the masked CI/CD variable GATEHOUSE_TOKEN",
    deploy_token_location="the masked CI/CD variable GATEHOUSE_DEPLOY_TOKEN",
    manual_run="select New pipeline, and fill in the inputs “request” and “environment”",
    existing_jobs=f"Keep your own configuration in `{_OWN_JOBS_FILE}`, which it includes. Its `stages` must "
    "have `deploy`, and its `workflow` rules must allow the pushes that you release. Your jobs "
    "run as before, but never in a deployment. The Gatehouse jobs inherit nothing from them, so "
    "add runner tags and variables to their template.",
    shared_repository_hint="In each trigger, select “Other Gatehouse projects use this repository”.",
    environment_hint="Each deployment runs in the GitLab environment of the same name, and gets its "
    "variables. In a protected one, allow the trigger token's user to deploy.",
    image_hint="The python image has no Docker.",
    no_build_hint="Only a push builds a release. Your workflow rules must allow its pipeline, and "
    "your jobs in earlier stages must pass.",
    updates=(
        (
            f"Move everything except the Gatehouse parts from `.gitlab-ci.yml` to `{_OWN_JOBS_FILE}`. "
            "Until then, every deployment also runs your jobs, and a later commit can cancel it."
        ),
        "Copy the files below. The new jobs name their `environment`, and build no release on a schedule.",
    ),
)
