"""Revoke a waiver before it expires. The gate blocks again immediately."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_reason
from catalog.errors import InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.actions.waive import find_requests_affected_by_waiver
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_with_open_requests
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import Waiver


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def revoke_waiver(waiver: Waiver, *, reason: str, by: User) -> Waiver:
    """Revoke the waiver. Deployments that have already started continue.

    Raises:
        NotPermitted: without ``waive_gate`` in the environment.
        InvalidInput: the reason is missing.
        InvalidState: the waiver has already ended.
    """
    lock_with_open_requests(waiver.change_request_id)
    waiver = lock_row(waiver)
    require_permission(Permission.WAIVE_GATE, by, waiver.environment)
    clean_reason = check_reason(reason, required_message="Enter a reason for revoking the waiver.")
    if not waiver.is_standing:
        raise InvalidState("This waiver has already expired or been revoked.")
    waiver.ended_at, waiver.ended_by, waiver.why_ended = timezone.now(), by, clean_reason
    waiver.save(update_fields=["ended_at", "ended_by", "why_ended"])
    record(
        ReleaseEvent.WAIVER_ENDED,
        subject=waiver.change_request,
        by=by,
        private={"reason": clean_reason},
        waiver=waiver.pk,
        gate=waiver.gate,
    )
    mark_for_evaluation(find_requests_affected_by_waiver(waiver))
    return waiver
