"""A finding for a workload with fewer ready pods than desired."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation
from deployments.observation.seen import place_of
from models_registry.models import Severity


class Degraded(FindingKind):
    """Opens only if the shortage outlasts a normal rollout or node failure."""

    name = "degraded"
    title = "Not all pods are ready"
    closes = "Resolved when all desired pods are ready."
    position = 60
    yields = False
    patience = timedelta(minutes=1)

    def severity(self, context: Situation) -> Severity:
        return Severity.HIGH if context.is_production else Severity.MEDIUM

    def look(self, context: Situation) -> Iterator[Found]:
        """Report each bound workload once, with the error of one of its pods."""
        reported: set[str] = set()
        for bound in context.bound:
            workload = bound.workload
            if workload is None or not workload.is_short or workload.is_stopped:
                continue
            location = place_of(workload.kind, workload.name)
            if location not in reported:
                reported.add(location)
                reason = bound.trouble or "The cluster reports no reason."
                yield Found(location, f"{location} has fewer ready pods than desired. {reason}")


KIND: Final = Degraded()
