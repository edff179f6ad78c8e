"""Add a user to a team."""

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import refuse_oneself
from catalog.errors import AlreadyExists, InvalidInput
from catalog.grants import sync_grants
from catalog.locking import locked, locked_projects
from catalog.models import Team, User
from catalog.permissions import PortalPermission, require_portal
from catalog.protection.access import review_team_member
from catalog.protection.review import reviewed_action
from catalog.reach import projects_of_team


@reviewed_action("add_team_member")
def add_team_member(team: Team, person: User, *, by: User) -> Team:
    """Add a user to a team, which grants them all of the team's roles.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or when adding oneself.
        InvalidInput: the account is not an active personal account.
        AlreadyExists: the user is already a member.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = locked(person)
    team = locked(team)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    refuse_oneself(person, by, "add yourself to a team")
    if not (person.is_person and person.is_active):
        raise InvalidInput.of("user", f"{person.username} is not an active personal account.")
    if team.members.filter(pk=person.pk).exists():
        raise AlreadyExists(f"{person.display_name} is already a member of the team {team.slug}.")
    review_team_member(team, person)
    team.members.add(person)
    sync_grants(*locked_projects(projects_of_team(team)))
    record(
        CatalogEvent.TEAM_MEMBER_ADDED,
        subject=team,
        by=by,
        private={"person": name_of(person)},
        account=person.pseudonym,
    )
    return team
