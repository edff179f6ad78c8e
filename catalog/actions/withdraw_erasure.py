"""Withdraw an erasure request."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureTransition
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.models import User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.privacy.erasure_requests import check_erasure_transition, lock_erasure


@transaction.atomic(durable=True)
def withdraw_erasure(erasure_id: int, *, by: User) -> Erasure:
    """Withdraw an erasure that has not run yet.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        InvalidState: the erasure has already run or been withdrawn.
    """
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    erasure = lock_erasure(erasure_id)
    erasure.state = check_erasure_transition(erasure, ErasureTransition.WITHDRAW)
    erasure.save(update_fields=["state"])
    record(
        PrivacyEvent.ERASURE_WITHDRAWN,
        subject=erasure,
        by=by,
        private={"person": personal_name(erasure.account)},
        subject_id=erasure.subject,
    )
    return erasure
