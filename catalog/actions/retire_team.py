"""Retire a team."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.affected_projects import get_team_project_ids
from catalog.access.membership_events import build_membership_facts
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects, lock_row
from catalog.errors import InvalidState
from catalog.models import Membership, Team, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def retire_team(team: Team, *, by: User) -> Team:
    """Retire a team without members, and end its roles. Idempotent.

    The row stays, so that no other team gets the slug that policies and the audit log refer to.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        InvalidState: the team has members, or a group is mapped to it.
    """
    team = lock_row(team)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if team.retired_at:
        return team
    if team.directory_groups:
        raise InvalidState(
            f"The members of {team.slug} are synced from {', '.join(team.directory_groups)}. Remove "
            "the mapping in the identity provider's settings first."
        )
    if team.members.exists():
        raise InvalidState(f"The team {team.slug} has members. Remove them first.")
    _end_roles(team, by)
    team.retired_at = timezone.now()
    team.save(update_fields=["retired_at"])
    record(CatalogEvent.TEAM_RETIRED, subject=team, by=by)
    return team


def _end_roles(team: Team, by: User) -> None:
    """The team is empty, so no user's permissions change. Blocked requests get another next step."""
    for project in lock_projects(get_team_project_ids(team)):
        enqueue_task(REEVALUATE_PROJECT_TASK, project.pk)
    roles = Membership.objects.filter(team=team, ended_at=None).select_related("project", "role")
    for membership in roles.order_by("project", "pk"):
        membership.ended_at = timezone.now()
        membership.save(update_fields=["ended_at"])
        facts = build_membership_facts(membership)
        record(CatalogEvent.MEMBERSHIP_ENDED, subject=membership.project, by=by, **facts)
