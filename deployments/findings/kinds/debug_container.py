"""A finding for an ephemeral container, which ``kubectl debug`` adds to a running pod."""

from collections.abc import Iterator
from typing import Final

from deployments.clients.configuration import EMPTY_CONFIGURATION
from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.configuration.changes import describe_writers, find_changes
from deployments.findings.context import DetectionContext
from deployments.observation.objects import format_location


class DebugContainerFinding(FindingKind):
    """Stays open after the session has ended, because it may have changed the pod."""

    name = "debug_container"
    title = "Debug container added"
    resolution = (
        "Resolved when the pod is deleted. Kubernetes cannot remove a debug container from a pod."
    )
    position = 26
    is_outside_change = True
    skips_reported_locations = False
    has_diff = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Report each pod once, unless its sessions ended before monitoring began."""
        since = context.configuration.since
        for pod in context.observation.debugged_pods if since else ():
            if pod.ended_at and pod.ended_at < since:
                continue
            changes = find_changes(EMPTY_CONFIGURATION, pod.containers)
            images = sorted(
                {str(change.new) for change in changes if change.path.endswith("].image")}
            )
            location = format_location("Pod", pod.name)
            yield DetectedProblem(
                location,
                f"{describe_writers(changes)} added a debug container with {', '.join(images)} to "
                f"{location}.",
                {"uid": pod.uid, "containers": pod.count},
                changes=changes,
            )

    def is_checked(self, context: DetectionContext, location: str) -> bool:
        return bool(context.configuration.since)


KIND: Final = DebugContainerFinding()
