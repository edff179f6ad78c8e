"""Verify the audit log and record the result."""

from typing import Final

from django.db import connection, transaction

from assurance.reconciliation import reconcile
from audit.audit_events import AuditEvent
from audit.integrity.alerts import raise_integrity_alert, resolve_integrity_alert
from audit.integrity.models import IntegrityAlertKind, VerificationRun
from audit.integrity.progress import clear_progress
from audit.integrity.verification import STATEMENT_TIMEOUT, LogVerificationResult, verify_log
from audit.recording.log_subject import AuditLogSubject, get_system_actor
from audit.recording.record import record

MAX_MESSAGE_LENGTH: Final = 2000


def run_log_verification(*, with_files: bool = True) -> VerificationRun:
    """Verify the whole log and reconcile it with the tables.

    Saves a VerificationRun, records an audit event, and raises or resolves the alert.

    Raises:
        RuntimeError: Called inside a transaction.
        DatabaseError: The database is unavailable.
    """
    result = verify_log(with_files=with_files)
    result.findings += _find_mismatches()
    clear_progress()
    with transaction.atomic(durable=True):
        run = VerificationRun.objects.create(
            origin=result.origin,
            started_at=result.started_at,
            ok=result.ok,
            size=result.size,
            root=result.root.hex(),
            checkpoints=result.checkpoints,
            findings=result.findings,
        )
        _record_result(result)
    return run


def _find_mismatches() -> list[str]:
    """Return the mismatches between the tables and the log, using a longer statement timeout."""
    with transaction.atomic(durable=True), connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        cursor.execute(f"SET LOCAL statement_timeout = '{STATEMENT_TIMEOUT}'")
        return [finding.sentence for finding in reconcile() if not finding.ok]


def _record_result(result: LogVerificationResult) -> None:
    if result.ok:
        record(
            AuditEvent.VERIFIED,
            subject=AuditLogSubject(),
            by=get_system_actor(),
            entries=result.size,
            checkpoints=result.checkpoints,
            root=result.root.hex(),
        )
        resolve_integrity_alert(
            IntegrityAlertKind.VERIFICATION, f"All {result.size} entries were verified."
        )
        return
    reason = " ".join(result.findings)[:MAX_MESSAGE_LENGTH]
    record(
        AuditEvent.VERIFICATION_FAILED,
        subject=AuditLogSubject(),
        by=get_system_actor(),
        outcome="failure",
        why=reason,
        entries=result.size,
    )
    raise_integrity_alert(
        IntegrityAlertKind.VERIFICATION, f"Audit log verification failed: {reason}"
    )
