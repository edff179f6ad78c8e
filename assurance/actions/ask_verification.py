"""Request verification of the whole audit log.

The audit event is the durable request. The queued task only speeds it up.
"""

from typing import Any, Final

from django.db import transaction

from audit.audit_events import AuditEvent
from audit.completeness.models import VerificationRun
from audit.models import Event
from audit.record import record
from audit.the_log import TheLog
from catalog.log_readers import reach_of
from catalog.nudges import nudge

VERIFY: Final = "audit.verify"


class MayNotAsk(Exception):
    """The user cannot read the whole audit log."""


def is_asked_for() -> bool:
    """Return whether a verification was requested and none has finished since."""
    requests = Event.objects.filter(type=AuditEvent.VERIFICATION_REQUESTED).order_by("-pk")
    newest = requests.values_list("recorded_at", flat=True).first()
    return (
        newest is not None and not VerificationRun.objects.filter(finished_at__gte=newest).exists()
    )


@transaction.atomic(durable=True)
def ask_verification(*, by: Any) -> bool:
    """Request a verification. Return False if one is already pending.

    Raises:
        MayNotAsk: The user cannot read the whole audit log.
    """
    if not reach_of(by).whole:
        raise MayNotAsk(
            "Verifying the audit log requires the global permission 'view_whole_audit'."
        )
    if is_asked_for():
        return False
    receipt = record(AuditEvent.VERIFICATION_REQUESTED, subject=TheLog(), by=by)
    nudge(VERIFY, receipt.event_id)
    return True
