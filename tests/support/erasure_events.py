"""Record the audit events that the database requires when personal data is removed."""

from audit.audit_events import PrivacyEvent
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from tests.audit.conftest import Somebody


def say_pruned():
    """Call this in the transaction that removes the data."""
    record(
        PrivacyEvent.PRUNED,
        subject=AuditLogSubject(),
        by=Somebody(),
        title="Names",
        until="today",
        number=1,
    )


def say_erased(subject):
    """Call this before destroying the subject's key."""
    record(
        PrivacyEvent.ERASED,
        subject=AuditLogSubject(),
        by=Somebody(),
        subject_id=subject,
        commitments=0,
    )
