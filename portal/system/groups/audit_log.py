"""Status of the audit log and its streaming destinations."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from assurance.destinations.health import get_destination_health
from audit.integrity.alerts import get_open_integrity_alerts
from audit.streaming.lag import get_streaming_lags
from audit.streaming.models import Destination
from portal.system.component import Component, ComponentGroup, ComponentStatus


def _check_audit_log() -> Iterator[Component]:
    alerts = list(get_open_integrity_alerts())
    if not alerts:
        yield Component(
            name="Audit log",
            status=ComponentStatus.GOOD,
            message="No open alerts.",
            url=reverse("audit:health"),
        )
    for alert in alerts:
        yield Component(
            name="Audit log",
            status=ComponentStatus.BAD,
            message=alert.sentence,
            url=reverse("audit:health"),
        )
    destinations = list(Destination.objects.order_by("name"))
    lag_by_destination = get_streaming_lags(destinations)
    for destination in destinations:
        health = get_destination_health(destination, lag_by_destination[destination.pk])
        yield Component(
            name=f"Streaming to {destination.name}",
            status=ComponentStatus.BAD if health.tone in {"bad", "warn"} else ComponentStatus.GOOD,
            message=health.sentence,
            url=reverse("audit:destination", args=[destination.pk]),
        )


GROUP: Final = ComponentGroup(title="Audit log", position=50, check=_check_audit_log)
