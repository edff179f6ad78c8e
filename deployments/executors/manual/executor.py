"""The executor for manual deployments."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from deployments.executors.port import PlannedStep
from deployments.executors.reported import ReportedExecutor
from deployments.executors.watching import describe_watch, verification_steps, watch_statement
from deployments.models import StepType, Target
from releases.models import ChangeRequest


class ManualExecutor(ReportedExecutor):
    """Waits for a user to report the result. Rollbacks are also manual."""

    kind = "manual"
    title = "Manual"
    help = "a user or pipeline deploys and reports the result"
    adverb = "manually"
    position = 30
    longest_seconds = 30 * 24 * 3600  # manual work can take weeks
    usual_seconds = 7 * 24 * 3600
    is_attested = True
    stop_limit = (
        "Gatehouse cannot stop a manual deployment. Ask the person who is deploying to stop."
    )

    def in_words(self, target: Target) -> str:
        return f"manual deployment{describe_watch(watch_statement(target))}"

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"manual deployment{describe_watch(signed)}, revision {signed['revision']}"

    def allowed(self, target: Target) -> timedelta:
        """Return the timeout, treating the generic default of older targets as the manual default.

        The stored value cannot be migrated, because it is part of the approval statement.
        """
        seconds = target.timeout_seconds
        return timedelta(
            seconds=self.usual_seconds if seconds == super().usual_seconds else seconds
        )

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Wait for the result, and verify it if the target is watched."""
        return [
            PlannedStep(StepType.ATTEST, "Deploy manually and report the result"),
            *verification_steps(target),
        ]


EXECUTOR: Final = ManualExecutor()
