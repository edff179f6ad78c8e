"""What the log says when names and texts go; whoever removes some without it is refused at commit."""

from audit.audit_events import PrivacyEvent
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from tests.audit.conftest import Somebody


def say_pruned():
    """Inside the transaction of the removal."""
    record(
        PrivacyEvent.PRUNED,
        subject=AuditLogSubject(),
        by=Somebody(),
        title="Names",
        until="today",
        number=1,
    )


def say_erased(subject):
    """Before the subject's key is destroyed."""
    record(
        PrivacyEvent.ERASED,
        subject=AuditLogSubject(),
        by=Somebody(),
        subject_id=subject,
        commitments=0,
    )
