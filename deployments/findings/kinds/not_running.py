"""A finding for a deployed version that is no longer running."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Bound, Situation


class NotRunning(FindingKind):
    """The workload was deleted or scaled to zero, or none of its pods runs the version."""

    name = "not_running"
    title = "Approved but not running"
    closes = "Resolved when a pod runs the approved digest."
    position = 40
    patience = timedelta(seconds=30)
    can_restore = True

    def look(self, context: Situation) -> Iterator[Found]:
        """Check that each binding has a pod that runs the approved digest."""
        for bound in context.bound:
            if bound.approved is None:
                continue
            is_unknown = any(not image.digest for image in bound.images)
            if is_unknown or any(image.digest == bound.approved.digest for image in bound.images):
                continue
            yield Found(
                bound.place,
                f"{bound.wanted} should be running in {bound.place}, but {_why(bound)}.",
                {"approved": bound.approved.digest, "is_there": bound.workload is not None},
                artifact=bound.approved.artifact,
            )


def _why(bound: Bound) -> str:
    workload = bound.workload
    if workload is None:
        return f"the {bound.binding.workload_kind} {bound.binding.workload} does not exist in the cluster"
    if workload.is_stopped:
        return "the workload is scaled to zero"
    return "no pod is running it"


KIND: Final = NotRunning()
