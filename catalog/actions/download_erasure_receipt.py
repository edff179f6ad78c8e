"""Download an erasure receipt and record the download in the audit log."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState
from audit.recording.record import record
from catalog.errors import InvalidState, NotFound
from catalog.models import User
from catalog.privacy.erasure_requests import require_privacy_access


@transaction.atomic(durable=True)
def download_erasure_receipt(erasure_id: int, *, by: User) -> Erasure:
    """Return the erasure with its receipt.

    Raises:
        NotPermitted: the user has neither ``manage_privacy`` nor ``view_whole_audit``.
        NotFound: the erasure does not exist.
        InvalidState: the receipt has not been issued yet.
    """
    require_privacy_access(by)
    erasure = Erasure.objects.filter(pk=erasure_id).first()
    if erasure is None:
        raise NotFound(f"Erasure {erasure_id} does not exist.")
    if erasure.state != ErasureState.PROVEN:
        raise InvalidState(
            f"No receipt exists for {erasure} yet (status: "
            f"{erasure.get_state_display().lower()}). It is issued after the erasure has run and "
            "its audit event is signed."
        )
    record(
        PrivacyEvent.RECEIPT_DOWNLOADED,
        subject=erasure,
        by=by,
        subject_id=erasure.subject,
        sha256=erasure.receipt_sha256,
    )
    return erasure
