"""Close alerts that their source has stopped repeating."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from integrations.signals.models import Signal, SignalState
from integrations.signals.speaking import finish

SILENT_AFTER = timedelta(hours=24)
"""Alertmanager repeats alerts every four hours by default (``repeat_interval``)."""


@transaction.atomic(durable=True)
def let_go_silent(alert_id: int) -> bool:
    """Close the alert if it is stale, and return whether it was closed."""
    now = timezone.now()
    rows = Signal.objects.select_for_update(of=("self",), no_key=True)
    related = rows.select_related("source", "environment__project", "finding")
    alert = related.filter(pk=alert_id, state=SignalState.OPEN).first()
    if alert is None or now - alert.heard_at < SILENT_AFTER:
        return False
    finish(
        alert,
        now,
        f"The alert source has not repeated the alert for {SILENT_AFTER.days * 24} hours.",
    )
    return True
