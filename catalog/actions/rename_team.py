"""Change a team's display name."""

from django.db import transaction

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields
from catalog.models import Team, User
from catalog.permissions import GlobalPermission, require_global_permission
from common.governance import Exemption, governed


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def rename_team(team: Team, *, name: str, by: User) -> Team:
    """Change the name. Policies and the audit log refer to the slug, which stays.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        InvalidInput: the name is invalid.
        InvalidState: the team is retired.
    """
    team = lock_row(team)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    team.require_not_retired()
    previous, team.name = team.name, name
    check_fields(team, "name")
    if team.name != previous:
        team.save(update_fields=["name"])
        record(CatalogEvent.TEAM_RENAMED, subject=team, by=by, name=team.name, previous=previous)
    return team
