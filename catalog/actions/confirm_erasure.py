"""Confirm an erasure that another user requested."""

from django.db import transaction
from django.utils import timezone

from audit.audit_events import PrivacyEvent
from audit.personal import name_of
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureVerb
from audit.record import record
from catalog.actions.request_erasure import refuse_under_legal_hold
from catalog.erasures import locked_erasure, moved
from catalog.errors import NotPermitted
from catalog.models import User
from catalog.nudges import nudge
from catalog.permissions import PortalPermission, require_portal

ERASE = "catalog.erase"


@transaction.atomic(durable=True)
def confirm_erasure(erasure_id: int, *, by: User) -> Erasure:
    """Confirm the erasure and enqueue it. It cannot be undone once it has run.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``, or if ``by`` is the
            requester or the data subject.
        InvalidState: the erasure is not awaiting confirmation.
        UnderLegalHold: the data is under a legal hold.
    """
    require_portal(PortalPermission.MANAGE_PRIVACY, by)
    erasure = locked_erasure(erasure_id)
    if by.pk in {erasure.requested_by_id, erasure.account_id}:
        raise NotPermitted(
            "You cannot confirm an erasure that you requested or that concerns your own data. "
            "Ask another user with the manage_privacy permission."
        )
    state = moved(erasure, ErasureVerb.CONFIRM)
    refuse_under_legal_hold(erasure.account)
    erasure.state, erasure.confirmed_by, erasure.confirmed_at = state, by, timezone.now()
    erasure.save(update_fields=["state", "confirmed_by", "confirmed_at"])
    record(
        PrivacyEvent.ERASURE_CONFIRMED,
        subject=erasure,
        by=by,
        private={"person": name_of(erasure.account)},
        subject_id=erasure.subject,
    )
    nudge(ERASE, erasure.pk)
    return erasure
