"""What stopping a deployment does, and what Gatehouse cannot stop."""

from dataclasses import dataclass
from typing import Final

from catalog.models import Environment
from deployments.executors.registry import get_executor
from deployments.lifecycle.job_claims import is_claimed_by_job
from deployments.lifecycle.pipeline_runs import has_pipeline_target
from deployments.models import Deployment, DeploymentState, Stop
from deployments.models.target import find_target
from releases.models import ChangeKind
from releases.states import ChangeRequestState

_CLAIMED_JOB: Final = (
    "The pipeline job stops its command at its next heartbeat. If the job hangs, someone with "
    "access to the CI system must cancel it."
)
_CLEARED_RUN: Final = (
    "Gatehouse cannot stop a pipeline run that has passed the CI gate. Someone with access to the "
    "CI system must cancel it."
)


@dataclass(frozen=True, kw_only=True)
class StopPlan:
    """How an unfinished deployment can be stopped.

    Attributes:
        restores_itself: whether the executor restores the previous state, without a rollback request.
        limits: sentences that name what Gatehouse cannot stop, and who can.
    """

    deployment: Deployment
    restores_itself: bool
    limits: tuple[str, ...] = ()

    @property
    def is_stopping(self) -> bool:
        return self.deployment.stopped_at is not None

    @property
    def can_declare_lost(self) -> bool:
        """Declaring it lost abandons the executor's own restore, so that is tried first."""
        return self.is_stopping or not self.restores_itself

    @property
    def summary(self) -> str:
        """What "Stop and restore" does."""
        is_rollback = self.deployment.change_request.kind == ChangeKind.ROLLBACK
        if is_rollback and self.restores_itself:
            return "Gatehouse stops this rollback and returns to the version that it was replacing."
        if is_rollback:
            return (
                "Stopping a rollback submits no other rollback. Roll back again when it has ended."
            )
        if self.restores_itself:
            return (
                "Gatehouse stops the deployment and restores the previous state. If that fails, it "
                "submits a rollback in your name."
            )
        if not self.deployment.environment.deployments.filter(
            state=DeploymentState.SUCCEEDED
        ).exists():
            return "Nothing was deployed here before, so there is no state to restore."
        return (
            "Gatehouse submits a rollback in your name. It can start once this deployment has ended "
            "or is declared lost."
        )


def find_stop_plan(environment: Environment) -> StopPlan | None:
    """Return the plan for the environment's unfinished deployment, if it has one."""
    deployment = environment.deployments.unfinished().select_related("change_request").first()
    return plan_stop(deployment) if deployment else None


def plan_stop(deployment: Deployment) -> StopPlan:
    request, target = deployment.change_request, find_target(deployment.environment_id)
    if target is None or request.imported:
        return StopPlan(deployment=deployment, restores_itself=True)  # it changes nothing
    executor = get_executor(target)
    if request.run_cleared_at and request.state == ChangeRequestState.DEPLOYING:
        limits = [_CLAIMED_JOB if is_claimed_by_job(deployment.pk) else _CLEARED_RUN]
    else:
        limits = executor.describe_stop_limits(list(deployment.steps.all()), target)
    return StopPlan(
        deployment=deployment, restores_itself=executor.restores_itself, limits=tuple(limits)
    )


def has_no_run(deployment: Deployment) -> bool:
    """Return whether it waits for a pipeline run, because the CI system did not start the first."""
    request = deployment.change_request
    return (
        request.state == ChangeRequestState.DEPLOYING
        and request.run_cleared_at is None
        and has_pipeline_target(request)
    )


def describe_stop(stop: Stop) -> list[str]:
    """Return what still has to be stopped, and what became of the rollback."""
    messages: list[str] = []
    if not stop.deployment.is_finished:
        plan = plan_stop(stop.deployment)
        if plan.restores_itself:
            messages.append("Gatehouse is restoring the previous state.")
        messages += plan.limits
        if plan.limits and not plan.restores_itself:
            messages.append("If no result will be reported, declare the deployment lost.")
    if stop.rollback:
        state = stop.rollback.get_state_display().lower()
        messages.append(f"The rollback is {stop.rollback.label} ({state}).")
        messages += [*stop.rollback.blocking, *stop.rollback.held_by]
    if stop.deployment.change_request.kind == ChangeKind.ROLLBACK:
        messages.append("A stopped rollback is not repeated. To reach its state, roll back again.")
    if stop.rollback_error:
        messages.append(f"No rollback was submitted. {stop.rollback_error}")
    return messages
