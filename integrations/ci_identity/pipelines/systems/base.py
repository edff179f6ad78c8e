"""The description of a CI system, and the parts that its pipeline shares with the others."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import SIGN_IN, Job
from integrations.ci_identity.pipelines.plan import PipelinePlan

FULL_HISTORY: Final = "# full history, for the authors and the approved commit"
INPUTS: Final = {
    "request": "Change request to deploy, such as CR-12",
    "environment": "The environment of that request, such as production",
    "dispatch_id": "Set by Gatehouse",
}
"""The inputs of the manual job. ``deployments.runner.dispatch`` sends all of them."""
_USE_DEPLOY_TOKEN: Final = 'export GATEHOUSE_TOKEN="${GATEHOUSE_DEPLOY_TOKEN:-$GATEHOUSE_TOKEN}"'


@dataclass(frozen=True, kw_only=True)
class CiSystem:
    """A system that runs pipelines. In its texts, backticks mark code.

    Attributes:
        file_name: the pipeline's file, unless the project has chosen another.
        has_fixed_file_name: whether a repository can have only one pipeline.
        token_location: completes the sentence "Store the token as …".
        deploy_token_location: the same for the manual job's token; empty if it has none of its own.
        manual_run: completes the sentence "To deploy one request, …".
        existing_jobs: how to add the pipeline to a repository that already has one.
        shared_repository_hint: what else projects that share a repository must do.
        environment_hint: how the deployment job gets the secrets of its environment.
        image_hint: what the build job lacks for pushing a container image.
        no_build_hint: why a push may start no build.
        updates: what to change in a pipeline that Gatehouse 0.6.0 or earlier generated.
        included_files: the repository's other files that the pipeline loads.
        deployment_files: by name, further files that the manual job needs.
    """

    title: str
    write: Callable[..., Iterator[str]]
    file_name: str
    has_fixed_file_name: bool = False
    token_location: str
    deploy_token_location: str = ""
    manual_run: str
    existing_jobs: str = ""
    shared_repository_hint: str = ""
    environment_hint: str = ""
    image_hint: str = ""
    no_build_hint: str = ""
    updates: Sequence[str] = ()
    included_files: Sequence[str] = ()
    deployment_files: Mapping[str, str] = field(default_factory=dict)
    is_script: bool = False

    def render(self, plan: PipelinePlan, *, uses_oidc: bool) -> str:
        return "\n".join(self.write(plan, uses_oidc=uses_oidc)) + "\n"


def list_variables(plan: PipelinePlan, spaces: int, line: str = '{}: "{}"') -> str:
    return "\n".join(" " * spaces + line.format(*item) for item in plan.variables.items())


def list_steps(scripts: Sequence[str], before: str, spaces: int, after: str = "") -> str:
    """Write each script as a step. The team adds its sign-in step between them."""
    margin = before[: len(before) - len(before.lstrip())]
    steps = (f"{before}\n{indent(script, ' ' * spaces)}{after}" for script in scripts)
    return f"\n{margin}{SIGN_IN}\n".join(steps)


def uses_deploy_token(plan: PipelinePlan, job: Job, *, uses_oidc: bool) -> bool:
    """Return whether the job signs in with the token that can only deploy."""
    return job.is_manual and not uses_oidc and plan.has_deploy_token


def select_token(script: str, plan: PipelinePlan, job: Job, *, uses_oidc: bool) -> str:
    """Return the script for a system that gives every job all of the project's variables."""
    if uses_deploy_token(plan, job, uses_oidc=uses_oidc):
        return f"{_USE_DEPLOY_TOKEN}\n{script}"
    return script
