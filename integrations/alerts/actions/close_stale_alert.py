"""Close alerts that their source has stopped repeating."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from integrations.alerts.lifecycle import close_alert
from integrations.alerts.models import AlertState, Signal

STALE_ALERT_AGE = timedelta(hours=24)
"""Alertmanager repeats alerts every four hours by default (``repeat_interval``)."""


@transaction.atomic(durable=True)
def close_stale_alert(alert_id: int) -> bool:
    """Close the alert if it is stale, and return whether it was closed."""
    now = timezone.now()
    rows = Signal.objects.select_for_update(of=("self",), no_key=True)
    related = rows.select_related("source", "environment__project", "finding")
    alert = related.filter(pk=alert_id, state=AlertState.OPEN).first()
    if alert is None or now - alert.heard_at < STALE_ALERT_AGE:
        return False
    close_alert(
        alert,
        now,
        f"The alert source has not repeated the alert for {STALE_ALERT_AGE.days * 24} hours.",
    )
    return True
