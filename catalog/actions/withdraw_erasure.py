"""Withdraw an erasure request."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.personal import name_of
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureVerb
from audit.record import record
from catalog.erasures import locked_erasure, moved
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal


@transaction.atomic(durable=True)
def withdraw_erasure(erasure_id: int, *, by: User) -> Erasure:
    """Withdraw an erasure that has not run yet.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        InvalidState: the erasure has already run or been withdrawn.
    """
    require_portal(PortalPermission.MANAGE_PRIVACY, by)
    erasure = locked_erasure(erasure_id)
    erasure.state = moved(erasure, ErasureVerb.WITHDRAW)
    erasure.save(update_fields=["state"])
    record(
        PrivacyEvent.ERASURE_WITHDRAWN,
        subject=erasure,
        by=by,
        private={"person": name_of(erasure.account)},
        subject_id=erasure.subject,
    )
    return erasure
