"""Release a legal hold."""

from django.db import transaction
from django.utils import timezone

from audit.audit_events import PrivacyEvent
from audit.privacy.models import LegalHold
from audit.recording.record import record
from catalog.errors import NotFound
from catalog.models import User
from catalog.permissions import GlobalPermission, require_global_permission


@transaction.atomic(durable=True)
def release_legal_hold(hold_id: int, *, by: User) -> LegalHold:
    """Release the hold, so that erasure and pruning can resume unless another hold applies. Idempotent.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        NotFound: the hold does not exist.
    """
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    hold = LegalHold.objects.select_for_update().filter(pk=hold_id).first()
    if hold is None:
        raise NotFound(f"Legal hold {hold_id} does not exist.")
    if hold.lifted_at is None:
        hold.lifted_by, hold.lifted_at = by, timezone.now()
        hold.save(update_fields=["lifted_by", "lifted_at"])
        record(
            PrivacyEvent.HOLD_LIFTED,
            subject=hold,
            by=by,
            kind=hold.kind,
            about=hold.about,
            what=hold.what,
        )
    return hold
