"""Decline a waiver request. To grant one, waive its gate (``releases.actions.waive``)."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_reason
from catalog.errors import InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.models import WaiverRequest, WaiverRequestState


@transaction.atomic(durable=True)
def decline_waiver_request(request: WaiverRequest, *, reason: str, by: User) -> WaiverRequest:
    """Decline the request. The gate keeps blocking, and a waiver can be requested again.

    Raises:
        NotPermitted: without ``waive_gate`` in the environment.
        InvalidInput: the reason is missing.
        InvalidState: the request was already granted or declined.
    """
    change_request = lock_change_request(request.change_request_id)
    require_permission(Permission.WAIVE_GATE, by, change_request.environment)
    comment = check_reason(reason, required_message="Enter why the waiver is declined.")
    request = WaiverRequest.objects.get(pk=request.pk)
    if request.state != WaiverRequestState.PENDING:
        raise InvalidState(f"The {request} was already {request.state}.")
    request.state, request.comment = WaiverRequestState.DECLINED, comment
    request.decided_by, request.decided_at = by, timezone.now()
    request.save()
    record(
        ReleaseEvent.WAIVER_REQUEST_DECLINED,
        subject=change_request,
        by=by,
        private={"comment": comment},
        waiver_request=request.pk,
        gate=request.gate,
    )
    return request
