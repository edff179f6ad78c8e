"""A finding for a workload or container in the namespace that has no binding."""

from collections import defaultdict
from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext
from deployments.observation.objects import ObservedImage, format_location
from models_registry.models import Severity

TEST_GRACE_PERIOD: Final = timedelta(minutes=10)
"""Twice the default timeout of ``helm test``. Anyone can use a test's image, so it is not exempt."""


class UnboundWorkloadFinding(FindingKind):
    """Covers both whole workloads and extra containers in bound workloads."""

    name = "unbound"
    title = "Unbound workload"
    resolution = (
        "Resolved when an artifact is bound to it, its image is listed as an allowed sidecar, or "
        "it is removed."
    )
    position = 50
    is_outside_change = True
    grace_period = timedelta(seconds=10)

    def severity(self, context: DetectionContext) -> Severity:
        """Return medium, because the workload may be intentional."""
        return Severity.MEDIUM

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Report each unbound workload once, and each extra container in a bound one."""
        by_location: dict[str, list[ObservedImage]] = defaultdict(list)
        for image in context.unbound():
            in_bound_workload = (image.workload_kind, image.workload) in context.bound_workloads
            workload_location = format_location(image.workload_kind, image.workload)
            by_location[image.place if in_bound_workload else workload_location].append(image)
        for location, images in by_location.items():
            references = sorted({image.image for image in images})
            yield DetectedProblem(
                location,
                f"{location} runs {', '.join(references)[:500]}, but no artifact is bound to it, "
                "so its images are not subject to approval.",
                {"images": references},
                grace_period=TEST_GRACE_PERIOD if context.may_be_chart_test(images) else None,
            )


KIND: Final = UnboundWorkloadFinding()
