"""Remove a trusted signer. Reports signed earlier keep their recorded signatures."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import WrongMoment
from catalog.locking import locked
from catalog.models import User
from catalog.permissions import Permission, require
from releases.audit_events import ReleaseEvent
from releases.models import TrustedSigner


@transaction.atomic(durable=True)
def stop_trusting(signer: TrustedSigner, *, by: User) -> TrustedSigner:
    """Stop accepting new signatures from the signer.

    Raises:
        NotPermitted: without ``manage_project`` in its project.
        WrongMoment: the signer was already removed.
    """
    signer = locked(signer)
    require(Permission.MANAGE_PROJECT, by, signer.project)
    if signer.removed_at is not None:
        raise WrongMoment(f"The trusted signer {signer.name} was already removed.")
    signer.removed_at, signer.removed_by = timezone.now(), by
    signer.save(update_fields=["removed_at", "removed_by"])
    record(ReleaseEvent.SIGNER_NO_LONGER_TRUSTED, subject=signer, by=by)
    return signer
