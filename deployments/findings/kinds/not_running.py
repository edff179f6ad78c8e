"""A finding for a deployed version that is no longer running."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import BindingState, DetectionContext


class WorkloadNotRunningFinding(FindingKind):
    """The workload was deleted or manually scaled to zero, or none of its pods runs the version."""

    name = "not_running"
    title = "Approved but not running"
    resolution = "Resolved when the approved version is running."
    position = 40
    grace_period = timedelta(seconds=30)
    can_restore = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Check that each binding has a pod that runs the approved digest."""
        for bound in context.bound:
            if bound.approved is None or (bound.is_idle and bound.specified is not None):
                continue
            is_unknown = any(not image.digest for image in bound.images)
            if is_unknown or any(image.digest == bound.approved.digest for image in bound.images):
                continue
            yield DetectedProblem(
                bound.location,
                f"{bound.approved_label} should be running in {bound.location}, but {_get_reason(bound)}.",
                {"approved": bound.approved.digest, "is_there": bound.workload is not None},
                artifact=bound.approved.artifact,
                details={"is_stopped": bool(bound.workload and bound.workload.is_stopped)},
            )


def _get_reason(bound: BindingState) -> str:
    workload = bound.workload
    if workload is None:
        return f"the {bound.binding.workload_kind} {bound.binding.workload} does not exist in the cluster"
    if workload.is_stopped:
        return "the workload is scaled to zero"
    return "no pod is running it"


KIND: Final = WorkloadNotRunningFinding()
