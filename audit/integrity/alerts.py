"""Raise and resolve log integrity alerts, and record an event for each change."""

from datetime import datetime

from django.db import transaction
from django.utils import timezone

from audit.audit_events import AuditEvent
from audit.integrity.models import Alarm
from audit.recording.log_subject import AuditLogSubject, get_system_actor
from audit.recording.record import record


def raise_integrity_alert(kind: str, message: str, *, about: str = "") -> Alarm:
    """Raise an alert, or update the message of the matching open alert."""
    with transaction.atomic():
        alarm, is_new = Alarm.objects.select_for_update().get_or_create(
            kind=kind, about=about, lifted_at=None, defaults={"sentence": message}
        )
        if is_new:
            _record_alert_event(AuditEvent.ALARM_RAISED, message, alarm, outcome="failure")
        elif alarm.sentence != message:
            alarm.sentence = message
            alarm.save(update_fields=["sentence"])
    return alarm


def resolve_integrity_alert(
    kind: str, reason: str, *, about: str = "", now: datetime | None = None
) -> None:
    """Resolve the matching open alert, if any."""
    if not Alarm.objects.filter(kind=kind, about=about, lifted_at=None).exists():
        return
    with transaction.atomic():
        for alarm in Alarm.objects.select_for_update().filter(
            kind=kind, about=about, lifted_at=None
        ):
            alarm.lifted_at = now or timezone.now()
            alarm.lifted_because = reason
            alarm.save(update_fields=["lifted_at", "lifted_because"])
            _record_alert_event(AuditEvent.ALARM_LIFTED, reason, alarm)


def get_open_integrity_alerts() -> list[Alarm]:
    """Return the open alerts, oldest first."""
    return list(Alarm.objects.filter(lifted_at=None).order_by("pk"))


def _record_alert_event(
    name: AuditEvent, message: str, alarm: Alarm, *, outcome: str = "success"
) -> None:
    record(
        name,
        subject=AuditLogSubject(),
        by=get_system_actor(),
        outcome=outcome,
        why=message,
        alarm=alarm.pk,
        kind=str(alarm.kind),
        about=alarm.about,
    )
