"""Create a team."""

from django.db import transaction

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.validation import check_fields, reject_duplicates
from catalog.models import Team, User
from catalog.permissions import GlobalPermission, require_global_permission
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_team(*, slug: str, name: str, by: User) -> Team:
    """Create an empty team.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        InvalidInput: a field is invalid.
        AlreadyExists: the slug is taken.
    """
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    team = Team(slug=slug, name=name)
    check_fields(team, "slug", "name")
    message = f"A team with the slug {slug!r} already exists. Choose another slug."
    if Team.objects.filter(slug=slug).exclude(retired_at=None).exists():
        message = (
            f"The slug {slug!r} belongs to a retired team, and is never reused. Choose another."
        )
    with reject_duplicates("slug", message):
        team.save(force_insert=True)
    record(CatalogEvent.TEAM_CREATED, subject=team, by=by, name=team.name)
    return team
