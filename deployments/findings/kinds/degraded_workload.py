"""A finding for a workload with fewer ready pods than desired."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext
from deployments.observation.objects import format_location
from models_registry.models import Severity


class DegradedWorkload(FindingKind):
    """Opens only if the shortage outlasts a normal rollout or node failure."""

    name = "degraded"
    title = "Not all pods are ready"
    resolution = "Resolved when all desired pods are ready."
    position = 60
    skips_reported_locations = False
    grace_period = timedelta(minutes=1)

    def severity(self, context: DetectionContext) -> Severity:
        return Severity.HIGH if context.is_production else Severity.MEDIUM

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Report each bound workload once, with the error of one of its pods."""
        reported: set[str] = set()
        for bound in context.bound:
            workload = bound.workload
            if workload is None or not workload.is_degraded or workload.is_stopped:
                continue
            location = format_location(workload.kind, workload.name)
            if location not in reported:
                reported.add(location)
                reason = bound.pod_error or "The cluster reports no reason."
                yield DetectedProblem(
                    location, f"{location} has fewer ready pods than desired. {reason}"
                )


KIND: Final = DegradedWorkload()
