"""Remove a user from a team."""

from django.db import transaction

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.affected_projects import get_team_project_ids
from catalog.access.delegates import end_orphaned_delegations
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects, lock_row
from catalog.errors import InvalidState, NotFound
from catalog.grants import sync_grants
from catalog.models import Team, User
from catalog.permissions import GlobalPermission, require_global_permission
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def remove_team_member(team: Team, person: User, *, by: User) -> Team:
    """Remove a user from a team, which removes the roles they had through it.

    A user who is also synced from a group stays a member until they leave that group.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        NotFound: the user is not a member.
        InvalidState: the user is a member only through a group mapping.
    """
    person = lock_row(person)
    team = lock_row(team)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if not team.members.filter(pk=person.pk).exists():
        raise NotFound(f"{person.display_name} is not a member of the team {team.slug}.")
    if team.synced_members.filter(user=person, is_also_manual=True).update(is_also_manual=False):
        event = CatalogEvent.TEAM_MEMBER_LEFT_TO_SYNC
    else:
        require_not_synced(team, person)
        event = CatalogEvent.TEAM_MEMBER_REMOVED
        team.members.remove(person)
        projects = lock_projects(get_team_project_ids(team))
        sync_grants(*projects)
        end_orphaned_delegations(*projects)
    record(
        event,
        subject=team,
        by=by,
        private={"person": personal_name(person)},
        account=person.pseudonym,
    )
    return team


def require_not_synced(team: Team, person: User) -> None:
    """Raise ``InvalidState`` if a group mapping keeps the user in the team."""
    if team.synced_members.filter(user=person).exists():
        raise InvalidState(
            f"{person.display_name} is synced to the team {team.slug} from "
            f"{', '.join(team.directory_groups)}. Remove the user from the group in the identity "
            "provider, or deactivate the account."
        )
