"""Verify the audit log and record the result."""

from typing import Final

from django.db import connection, transaction

from assurance.reconciliation import reconcile
from audit.audit_events import AuditEvent
from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind, VerificationRun
from audit.completeness.progress import forget
from audit.completeness.verification import LONGEST, Verification, verify_log
from audit.record import record
from audit.the_log import TheLog, the_watcher

LONGEST_SENTENCE: Final = 2000


def verify_and_tell(*, with_files: bool = True) -> VerificationRun:
    """Verify the whole log and reconcile it with the tables.

    Saves a VerificationRun, records an audit event, and raises or resolves the alert.

    Raises:
        RuntimeError: Called inside a transaction.
        DatabaseError: The database is unavailable.
    """
    result = verify_log(with_files=with_files)
    result.findings += _differences()
    forget()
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
        _tell(result)
    return run


def _differences() -> list[str]:
    """Return the mismatches between the tables and the log, using a longer statement timeout."""
    with transaction.atomic(durable=True), connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        cursor.execute(f"SET LOCAL statement_timeout = '{LONGEST}'")
        return [finding.sentence for finding in reconcile() if not finding.ok]


def _tell(result: Verification) -> None:
    if result.ok:
        record(
            AuditEvent.VERIFIED,
            subject=TheLog(),
            by=the_watcher(),
            entries=result.size,
            checkpoints=result.checkpoints,
            root=result.root.hex(),
        )
        lift_alarm(AlarmKind.VERIFICATION, f"All {result.size} entries were verified.")
        return
    reason = " ".join(result.findings)[:LONGEST_SENTENCE]
    record(
        AuditEvent.VERIFICATION_FAILED,
        subject=TheLog(),
        by=the_watcher(),
        outcome="failure",
        why=reason,
        entries=result.size,
    )
    raise_alarm(AlarmKind.VERIFICATION, f"Audit log verification failed: {reason}")
