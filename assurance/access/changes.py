"""Audit events that changed a project's access since its last review."""

from typing import Final

from django.db.models import Q

from assurance.access.models import AccessReview
from audit.models import Event
from audit.sentences import with_sentences
from catalog.models import Membership, Project

SHOWN: Final = 100

_IN_PROJECT: Final = (
    "catalog.membership_given",
    "catalog.membership_ended",
    "catalog.membership_expired",
    "catalog.environment_created",
    "catalog.environment_retired",
    "catalog.environment_reinstated",
    "catalog.project_archived",
    "catalog.project_unarchived",
    "catalog.service_account_created",
    "catalog.service_account_deactivated",
    "releases.policy_activated",
)
_OF_TEAMS: Final = ("catalog.team_member_added", "catalog.team_member_removed")
_OF_ROLES: Final = ("catalog.role_changed",)
_OF_PORTAL: Final = ("catalog.portal_permissions_changed",)


def changes_since(project: Project, last: AccessReview | None) -> list[Event]:
    """Return the latest access changes since the review ``last``. Runs three queries."""
    memberships = Membership.objects.filter(project=project, ended_at=None)
    teams, roles = set(), set()
    for team, role in memberships.values_list("team_id", "role_id"):
        teams.add(f"team/{team}")
        roles.add(f"role/{role}")
    condition = (
        Q(project=project.slug, type__in=_IN_PROJECT)
        | Q(stream__in=teams, type__in=_OF_TEAMS)
        | Q(stream__in=roles, type__in=_OF_ROLES)
        | Q(type__in=_OF_PORTAL)
    )
    events = Event.objects.filter(condition).defer("entry", "leaf_hash", "body")
    if last is not None:
        events = events.filter(recorded_at__gt=last.signed_at)
    return with_sentences(events.order_by("-pk")[:SHOWN])
