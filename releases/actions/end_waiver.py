"""Revoke a waiver before it expires. The gate blocks again immediately."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import WrongMoment
from catalog.locking import locked
from catalog.models import User
from catalog.permissions import Permission, require
from catalog.validation import check_reason
from releases.actions.waive import concerned_by
from releases.audit_events import ReleaseEvent
from releases.marking import mark_for_evaluation
from releases.models import Waiver


@transaction.atomic(durable=True)
def end_waiver(waiver: Waiver, *, reason: str, by: User) -> Waiver:
    """Revoke the waiver. Deployments that have already started continue.

    Raises:
        NotPermitted: without ``waive_gate`` in the environment.
        InvalidInput: the reason is missing.
        WrongMoment: the waiver has already ended.
    """
    waiver = locked(waiver)
    require(Permission.WAIVE_GATE, by, waiver.environment)
    clean_reason = check_reason(reason, ask="Enter a reason for revoking the waiver.")
    if not waiver.is_standing:
        raise WrongMoment("This waiver has already expired or been revoked.")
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
    mark_for_evaluation(concerned_by(waiver))
    return waiver
