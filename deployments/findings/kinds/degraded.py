"""The approved is there, but fewer pods are ready than should be."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation
from deployments.observation.seen import place_of
from models_registry.models import Severity


class Degraded(FindingKind):
    """For longer than a rollout or a lost node takes."""

    name = "degraded"
    title = "Not all pods are ready"
    closes = "It ends when as many pods are ready as there should be."
    position = 60
    yields = False
    patience = timedelta(minutes=1)

    def severity(self, situation: Situation) -> Severity:
        """Somebody notices it in production."""
        return Severity.HIGH if situation.is_production else Severity.MEDIUM

    def look(self, situation: Situation) -> Iterator[Found]:
        """Tell each bound workload once, with the reason of one of its pods."""
        reported: set[str] = set()
        for each in situation.bound:
            workload = each.workload
            if workload is None or not workload.is_short or workload.is_stopped:
                continue
            place = place_of(workload.kind, workload.name)
            if place not in reported:
                reported.add(place)
                why = each.trouble or "The cluster does not say why."
                yield Found(place, f"Fewer pods of {place} are ready than there should be. {why}")


KIND: Final = Degraded()
