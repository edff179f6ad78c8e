"""Reconcile log verifications and alerts with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import CharField, QuerySet, Value

from assurance.reconciliation.compare import Population, Reconciliation
from audit.audit_events import AuditEvent
from audit.completeness.models import Alarm, VerificationRun
from audit.the_log import TheLog


def in_own_stream(rows: QuerySet[Any, Any]) -> QuerySet[Any, Any]:
    """Return the audit log's own stream name for each row."""
    return rows.values_list(Value(TheLog().audit_stream, output_field=CharField()))


POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population(
        "Audit log verifications",
        lambda: in_own_stream(VerificationRun.objects.all()),
        [AuditEvent.VERIFIED, AuditEvent.VERIFICATION_FAILED],
    ),
    Population(
        "Audit log alerts",
        lambda: in_own_stream(Alarm.objects.all()),
        [AuditEvent.ALARM_RAISED],
    ),
    Population(
        "Resolved audit log alerts",
        lambda: in_own_stream(Alarm.objects.exclude(lifted_at=None)),
        [AuditEvent.ALARM_LIFTED],
    ),
]
