"""Record the end of expired memberships. Their grants already stopped counting at the expiry time."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.grants import sync_grants
from catalog.locking import locked
from catalog.members import describe, private_name
from catalog.models import Membership, Project, the_portal


def expire_memberships() -> int:
    """End all expired memberships, one transaction per project, and return their number."""
    expired = Project.objects.filter(
        memberships__ended_at=None, memberships__expires_at__lte=timezone.now()
    )
    return sum(_expire_in(project) for project in expired.distinct().order_by("pk"))


@transaction.atomic(durable=True)
def _expire_in(project: Project) -> int:
    project = locked(project)
    ended = end_expired(project)
    if ended:
        sync_grants(project)
    return ended


def end_expired(project: Project) -> int:
    """End a locked project's expired memberships inside an action, and return their number."""
    expired = Membership.objects.filter(
        project=project, ended_at=None, expires_at__lte=timezone.now()
    ).select_related("user", "team", "role")
    memberships = list(expired)
    for membership in memberships:
        membership.ended_at = membership.expires_at
        membership.save(update_fields=["ended_at"])
        record(
            CatalogEvent.MEMBERSHIP_EXPIRED,
            subject=project,
            by=the_portal(),
            private=private_name(membership),
            **describe(membership),
        )
    return len(memberships)
