"""Record the audit events that the database requires when personal data is removed."""

from audit.audit_events import PrivacyEvent
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from tests.audit.conftest import SampleActor


def record_pruned():
    """Call this in the transaction that removes the data."""
    record(
        PrivacyEvent.PRUNED,
        subject=AuditLogSubject(),
        by=SampleActor(),
        title="Names",
        until="today",
        number=1,
    )


def record_erased(subject):
    """Call this before destroying the subject's key."""
    record(
        PrivacyEvent.ERASED,
        subject=AuditLogSubject(),
        by=SampleActor(),
        subject_id=subject,
        commitments=0,
    )
