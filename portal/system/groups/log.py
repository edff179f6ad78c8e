"""Status of the audit log and its streaming destinations."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from assurance.destinations.health import health_of
from audit.completeness.alarms import open_alarms
from audit.streaming.lag import lags
from audit.streaming.models import Destination
from portal.system.part import Group, How, Part


def _parts() -> Iterator[Part]:
    alerts = list(open_alarms())
    if not alerts:
        yield Part(
            name="Audit log",
            how=How.GOOD,
            sentence="No open alerts.",
            url=reverse("audit:health"),
        )
    for alert in alerts:
        yield Part(
            name="Audit log", how=How.BAD, sentence=alert.sentence, url=reverse("audit:health")
        )
    destinations = list(Destination.objects.order_by("name"))
    lag_by_destination = lags(destinations)
    for destination in destinations:
        health = health_of(destination, lag_by_destination[destination.pk])
        yield Part(
            name=f"Streaming to {destination.name}",
            how=How.BAD if health.tone in {"bad", "warn"} else How.GOOD,
            sentence=health.sentence,
            url=reverse("audit:destination", args=[destination.pk]),
        )


GROUP: Final = Group(title="Audit log", position=50, parts=_parts)
