"""Remove a quarantine so that the content can be deployed again."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.locking import locked
from catalog.models import Bar, User
from catalog.permissions import Permission, PortalPermission, require, require_portal
from catalog.validation import check_reason
from models_registry.aliases import try_again
from releases.audit_events import ReleaseEvent
from releases.bars import containing
from releases.errors import BarLifted
from releases.marking import mark_for_evaluation


@transaction.atomic(durable=True)
def lift_bar(bar: Bar, *, reason: str, by: User) -> Bar:
    """Remove the quarantine. Earlier approvals are invalidated, because approvers must know about it.

    Raises:
        NotPermitted: the user may not quarantine content in this scope.
        InvalidInput: the reason is missing.
        BarLifted: the quarantine was already removed.
    """
    bar = locked(bar)
    require(Permission.BAR_CONTENT, by, bar.project)
    if bar.everywhere:
        require_portal(PortalPermission.BAR_EVERYWHERE, by)
    clean_reason = check_reason(reason, ask="Enter a reason for removing the quarantine.")
    if bar.lifted_at is not None:
        raise BarLifted(f"The {bar} was already removed.")
    bar.lifted_at, bar.lifted_by, bar.why_lifted = timezone.now(), by, clean_reason
    bar.save(update_fields=["lifted_at", "lifted_by", "why_lifted"])
    record(
        ReleaseEvent.BAR_LIFTED,
        subject=bar,
        by=by,
        private={"reason": clean_reason},
        digest=bar.digest,
    )
    mark_for_evaluation(containing(bar.digest))
    try_again(bar.digest)
    return bar
