"""Add a user to a team."""

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import forbid_self_change
from catalog.access.affected_projects import get_team_project_ids
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects, lock_row
from catalog.errors import AlreadyExists, InvalidInput
from catalog.grants import sync_grants
from catalog.models import Team, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.access import review_team_member
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("add_team_member")
def add_team_member(team: Team, person: User, *, by: User) -> Team:
    """Add a user to a team, which grants them all of the team's roles.

    A synced member can be added too, and then stays a member after leaving the group.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or when adding oneself.
        InvalidInput: the account is not an active personal account.
        AlreadyExists: the user is already a member.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = lock_row(person)
    team = lock_row(team)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    team.require_not_retired()
    forbid_self_change(person, by, "add yourself to a team")
    if not (person.is_person and person.is_active):
        raise InvalidInput.for_field(
            "user", f"{person.username} is not an active personal account."
        )
    synced = team.synced_members.filter(user=person, is_also_manual=False)
    if team.members.filter(pk=person.pk).exists() and not synced.exists():
        raise AlreadyExists(f"{person.display_name} is already a member of the team {team.slug}.")
    review_team_member(team, person)
    team.members.add(person)
    synced.update(is_also_manual=True)
    sync_grants(*lock_projects(get_team_project_ids(team)))
    record(
        CatalogEvent.TEAM_MEMBER_ADDED,
        subject=team,
        by=by,
        private={"person": personal_name(person)},
        account=person.pseudonym,
    )
    return team
