"""Reconcile log verifications and alerts with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import CharField, QuerySet, Value

from assurance.reconciliation.compare import ReconciliationCheck, RowCountCheck
from audit.audit_events import AuditEvent
from audit.integrity.models import Alarm, VerificationRun
from audit.recording.log_subject import AuditLogSubject


def select_log_stream(rows: QuerySet[Any, Any]) -> QuerySet[Any, Any]:
    """Return the audit log's own stream name for each row."""
    return rows.values_list(Value(AuditLogSubject().audit_stream, output_field=CharField()))


RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = [
    RowCountCheck(
        "Audit log verifications",
        lambda: select_log_stream(VerificationRun.objects.all()),
        [AuditEvent.VERIFIED, AuditEvent.VERIFICATION_FAILED],
    ),
    RowCountCheck(
        "Audit log alerts",
        lambda: select_log_stream(Alarm.objects.all()),
        [AuditEvent.ALARM_RAISED],
    ),
    RowCountCheck(
        "Resolved audit log alerts",
        lambda: select_log_stream(Alarm.objects.exclude(lifted_at=None)),
        [AuditEvent.ALARM_LIFTED],
    ),
]
