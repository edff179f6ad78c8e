"""What is known after a restore: that what runs is unconfirmed, and what came back into the log."""

from typing import Final

from audit.audit_events import AuditEvent
from audit.models import Event, EventQuerySet
from audit.prepared import prepared

WHY_NOTHING_BEGINS: Final = (
    "SELECT sentence FROM audit_alarm WHERE kind = 'restored' AND lifted_at IS NULL"
)
"""Finds why nothing is carried out since a restore: at most one sentence."""


def why_nothing_begins() -> str:
    """Return that sentence; empty when nothing holds it."""
    return next((sentence for (sentence,) in prepared(WHY_NOTHING_BEGINS, {})), "")


def what_came_back() -> EventQuerySet | None:
    """Return the events that the newest recovery brought back, of which the tables know nothing.

    None when a new log was opened instead: what the old one told is only in its files.
    """
    kinds = [AuditEvent.LOG_RECOVERED, AuditEvent.LOG_REOPENED]
    recovery = Event.objects.filter(type__in=kinds).order_by("-pk").first()
    if recovery is None or recovery.type == AuditEvent.LOG_REOPENED:
        return None
    facts = recovery.facts["data"]
    return Event.objects.filter(leaf__idx__gte=facts["kept"], leaf__idx__lt=facts["size"])
