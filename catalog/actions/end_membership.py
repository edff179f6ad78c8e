"""Remove a role from a user or team."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.delegates import end_orphaned_delegations
from catalog.access.membership_events import build_membership_facts, build_private_member_fields
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import InvalidState
from catalog.grants import sync_grants
from catalog.models import Membership, User
from catalog.permissions import Permission, require_permission
from catalog.protection.confirmations import cancel_confirmation
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def end_membership(membership: Membership, *, by: User) -> Membership:
    """End a membership now and remove its grants.

    Raises:
        NotPermitted: without ``manage_members`` in the project.
        InvalidState: the membership has already ended.
    """
    project = lock_row(membership.project)
    membership = lock_row(membership)
    require_permission(Permission.MANAGE_MEMBERS, by, project)
    if membership.ended_at is not None:
        raise InvalidState("This membership has already ended.")
    membership.ended_at = timezone.now()
    membership.save(update_fields=["ended_at"])
    cancel_confirmation(membership)
    sync_grants(project)
    record(
        CatalogEvent.MEMBERSHIP_ENDED,
        subject=project,
        by=by,
        private=build_private_member_fields(membership),
        **build_membership_facts(membership),
    )
    end_orphaned_delegations(project)
    return membership
