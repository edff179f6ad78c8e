"""State after a database restore: the block on deployments and the recovered events."""

from typing import Final

from audit.audit_events import AuditEvent
from audit.models import Event, EventQuerySet
from common.db.prepared_statements import run_prepared_statement

RESTORE_BLOCKER_SQL: Final = (
    "SELECT sentence FROM audit_alarm WHERE kind = 'restored' AND lifted_at IS NULL"
)
"""Selects the message of the open restore alert, which blocks deployments. Returns at most one row."""


def get_restore_blocker() -> str:
    """Return why deployments are blocked after a restore, or an empty string."""
    return next((message for (message,) in run_prepared_statement(RESTORE_BLOCKER_SQL, {})), "")


def get_recovered_events() -> EventQuerySet | None:
    """Return the events that the latest recovery imported, which other tables do not reflect.

    Returns None if a new log was opened instead, because the old events then exist only in files.
    """
    kinds = [AuditEvent.LOG_RECOVERED, AuditEvent.LOG_REOPENED]
    recovery = Event.objects.filter(type__in=kinds).order_by("-pk").first()
    if recovery is None or recovery.type == AuditEvent.LOG_REOPENED:
        return None
    facts = recovery.facts["data"]
    return Event.objects.filter(leaf__idx__gte=facts["kept"], leaf__idx__lt=facts["size"])
