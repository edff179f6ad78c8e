"""CircleCI. Source: circleci.com/docs, "Configuration reference" and "Pipeline values"."""

from collections.abc import Iterator
from typing import Final

from integrations.ci_identity.pipelines.jobs import Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import (
    CiSystem,
    list_steps,
    list_variables,
    select_token,
)

_HAS_NO_REQUEST: Final = 'pipeline.parameters.request == ""'


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    whole_jobs = build_jobs(plan, timeout="50m", tag="$CIRCLE_TAG")
    jobs = [part for job in whole_jobs for part in job.split()]
    yield 'version: 2.1\nparameters:\n  request: {type: string, default: ""}'
    yield '  environment: {type: string, default: ""}'
    yield f"executors:\n  {plan.name}:\n    docker:\n      - image: cimg/python:3.14"
    yield f"    environment:\n{list_variables(plan, 6)}"
    yield "      GATEHOUSE_REQUEST: << pipeline.parameters.request >>"
    yield "      GATEHOUSE_ENVIRONMENT: << pipeline.parameters.environment >>\njobs:"
    for job in jobs:
        yield f"  {plan.name}-{job.name}:\n    executor: {plan.name}\n    steps:\n      - checkout"
        if plan.builds_image and job is jobs[0]:
            yield "      - setup_remote_docker"
        scripts = [select_token(step, plan, job, uses_oidc=uses_oidc) for step in job.steps]
        step = f"      - run:\n          name: {job.name}\n          no_output_timeout: 1h"
        yield list_steps(scripts, f"{step}\n          command: |", 12)
    yield f"workflows:\n  {plan.name}-release:"
    yield f'    when: {_HAS_NO_REQUEST} and pipeline.trigger.type != "schedule"\n    jobs:'
    for job in jobs:
        yield from _write_workflow_entry(plan, job)


def _write_workflow_entry(plan: PipelinePlan, job: Job) -> Iterator[str]:
    """A context that does not exist fails the job, so it is only suggested."""
    name = f"{plan.name}-{job.name}"
    if job.is_manual:
        yield f'  {name}:\n    when: pipeline.parameters.request != ""\n    jobs:'
        yield f"      - {name}  # add the context of pipeline.parameters.environment"
        return
    yield f"      - {name}:"
    if job.needs:
        yield f"          requires: [{plan.name}-{job.needs}]"
    if job.environment:
        yield f"          # context: {job.environment}"
    if plan.branch:
        yield f'          filters: {{branches: {{only: "{plan.branch}"}}}}'
    else:
        yield "          filters: {tags: {only: /.*/}, branches: {ignore: /.*/}}"


SYSTEM: Final = CiSystem(
    title="CircleCI",
    write=_write,
    file_name=".circleci/config.yml",
    has_fixed_file_name=True,
    token_location="the project environment variable GATEHOUSE_TOKEN",
    deploy_token_location="the project environment variable GATEHOUSE_DEPLOY_TOKEN",
    manual_run="select Trigger Pipeline, and fill in the parameters “request” and “environment”",
    existing_jobs="If that file exists, merge each section into it. Add "
    f"`when: {_HAS_NO_REQUEST}` to your own workflows, so that a deployment does not run them.",
    environment_hint="To give a deployment the secrets of its environment, add its `context`.",
    updates=(
        f"Add `when: {_HAS_NO_REQUEST}` to your own workflows, so that a deployment does not run them.",
        (
            "Copy the pipeline again. It builds no release on a schedule, and a run for one request "
            "needs the parameter `environment`."
        ),
    ),
)
