"""Record the end of expired memberships. Their grants already stopped counting at the expiry time."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.membership_events import build_membership_facts, build_private_member_fields
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.grants import sync_grants
from catalog.models import Membership, Project, get_system_user
from common.governance import Safeguard, governed


@governed(Safeguard.SYSTEM_ONLY)
def expire_memberships() -> int:
    """End all expired memberships, one transaction per project, and return their number."""
    expired = Project.objects.filter(
        memberships__ended_at=None, memberships__expires_at__lte=timezone.now()
    )
    return sum(
        _expire_project_memberships(project) for project in expired.distinct().order_by("pk")
    )


@transaction.atomic(durable=True)
def _expire_project_memberships(project: Project) -> int:
    project = lock_row(project)
    ended = end_expired_memberships(project)
    if ended:
        sync_grants(project)
    return ended


def end_expired_memberships(project: Project) -> int:
    """End a locked project's expired memberships inside an action, and return their number."""
    expired = Membership.objects.filter(
        project=project, ended_at=None, expires_at__lte=timezone.now()
    ).select_related("user", "team", "role")
    memberships = list(expired.order_by("pk"))
    for membership in memberships:
        membership.ended_at = membership.expires_at
        membership.save(update_fields=["ended_at"])
        record(
            CatalogEvent.MEMBERSHIP_EXPIRED,
            subject=project,
            by=get_system_user(),
            private=build_private_member_fields(membership),
            **build_membership_facts(membership),
        )
    return len(memberships)
