"""The base class for executors that leave the deployment to a user or an external system."""

from abc import ABC
from collections.abc import Sequence

from deployments.executors.destinations import Destination, get_namespace_destinations
from deployments.executors.fields import TargetField
from deployments.executors.port import Document, Done, Executor, Waits
from deployments.executors.watching import (
    WATCH_FIELDS,
    check_watch,
    verify_live_state,
    watch_statement,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepState, StepType, Target


class ReportedExecutor(Executor, ABC):
    """Waits for a reported result. On a watched target, a reported success is then verified."""

    fields: Sequence[TargetField] = WATCH_FIELDS
    stop_limit: str = ""
    """Who can stop the deployment until its result is reported."""

    def check(self, target: Target) -> None:
        """Validate the watch settings."""
        check_watch(target)

    def destinations(self, target: Target) -> list[Destination]:
        """Return the watched namespace, which is all that is known about the destination."""
        return get_namespace_destinations(target)

    def signed(self, target: Target) -> Document:
        """Return the watch settings."""
        return watch_statement(target)

    def advance(self, work: Work) -> Done | Waits:
        """Wait for the result, then verify it."""
        return Done(verify_live_state(work)) if _is_reported(work) else Waits()

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        is_waiting = any(step.verb == StepType.ATTEST and step.is_open for step in steps)
        return [self.stop_limit] if is_waiting and self.stop_limit else []

    def put_back(self, work: Work) -> list[str]:
        """Say that a reported change stays in place."""
        if not _is_reported(work):
            return []
        return ["Nothing was rolled back, because Gatehouse only watches this namespace."]


def _is_reported(work: Work) -> bool:
    return work.step(StepType.ATTEST).state == StepState.DONE
