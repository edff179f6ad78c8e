"""Confirm an erasure that another user requested."""

from django.db import transaction
from django.utils import timezone

from audit.audit_events import PrivacyEvent
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureTransition
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.actions.request_erasure import check_no_legal_hold
from catalog.errors import NotPermitted
from catalog.models import User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.privacy.erasure_requests import check_erasure_transition, lock_erasure
from catalog.workers.enqueue import enqueue_task

ERASE_TASK = "catalog.erase"


@transaction.atomic(durable=True)
def confirm_erasure(erasure_id: int, *, by: User) -> Erasure:
    """Confirm the erasure and enqueue it. It cannot be undone once it has run.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``, or if ``by`` is the
            requester or the data subject.
        InvalidState: the erasure is not awaiting confirmation.
        UnderLegalHold: the data is under a legal hold.
    """
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    erasure = lock_erasure(erasure_id)
    if by.pk in {erasure.requested_by_id, erasure.account_id}:
        raise NotPermitted(
            "You cannot confirm an erasure that you requested or that concerns your own data. "
            "Ask another user with the manage_privacy permission."
        )
    state = check_erasure_transition(erasure, ErasureTransition.CONFIRM)
    check_no_legal_hold(erasure.account)
    erasure.state, erasure.confirmed_by, erasure.confirmed_at = state, by, timezone.now()
    erasure.save(update_fields=["state", "confirmed_by", "confirmed_at"])
    record(
        PrivacyEvent.ERASURE_CONFIRMED,
        subject=erasure,
        by=by,
        private={"person": personal_name(erasure.account)},
        subject_id=erasure.subject,
    )
    enqueue_task(ERASE_TASK, erasure.pk)
    return erasure
