"""Confirm an author's waiver under cross review, which makes it take effect."""

from django.db import transaction

from audit.recording.record import record
from catalog.errors import InvalidState
from catalog.models import User
from common.governance import Safeguard, governed
from releases.actions.waive import apply_waiver
from releases.approvals.waiver_reviewers import require_may_confirm_waiver
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_with_open_requests
from releases.models import Waiver
from releases.states import REEVALUATED_STATES


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def confirm_waiver(waiver: Waiver, *, by: User) -> Waiver:
    """Confirm the waiver as it was written. Other authors and the requester may do so.

    Raises:
        NotPermitted: the user may neither waive nor approve in the environment.
        SelfApproval: the user wrote the waiver, or shares a delegation with the user who did.
        InvalidState: the waiver does not await a confirmation.
    """
    change_request = lock_with_open_requests(waiver.change_request_id)
    waiver = Waiver.objects.get(pk=waiver.pk)
    require_may_confirm_waiver(waiver, by)
    if not waiver.is_pending or change_request.state not in REEVALUATED_STATES:
        raise InvalidState(f"The {waiver} does not await a confirmation.")
    waiver.needs_confirmation, waiver.confirmed_by = False, by
    waiver.save(update_fields=["needs_confirmation", "confirmed_by"])
    record(
        ReleaseEvent.WAIVER_CONFIRMED,
        subject=change_request,
        by=by,
        waiver=waiver.pk,
        gate=waiver.gate,
    )
    apply_waiver(waiver, change_request, by=by)
    return waiver
