"""Audit events that changed a project's access since its last review."""

from typing import Final

from django.db.models import Q

from assurance.access.models import AccessReview
from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.models import Membership, Project

MAX_ACCESS_CHANGE_EVENTS: Final = 100

_PROJECT_EVENTS: Final = (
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
_TEAM_EVENTS: Final = ("catalog.team_member_added", "catalog.team_member_removed")
_ROLE_EVENTS: Final = ("catalog.role_changed",)
_GLOBAL_EVENTS: Final = ("catalog.portal_permissions_changed",)


def get_access_changes(project: Project, last: AccessReview | None) -> list[Event]:
    """Return the latest access changes since the review ``last``. Runs three queries."""
    memberships = Membership.objects.filter(project=project, ended_at=None)
    teams, roles = set(), set()
    for team, role in memberships.values_list("team_id", "role_id"):
        teams.add(f"team/{team}")
        roles.add(f"role/{role}")
    condition = (
        Q(project=project.slug, type__in=_PROJECT_EVENTS)
        | Q(stream__in=teams, type__in=_TEAM_EVENTS)
        | Q(stream__in=roles, type__in=_ROLE_EVENTS)
        | Q(type__in=_GLOBAL_EVENTS)
    )
    events = Event.objects.filter(condition).defer("entry", "leaf_hash", "body")
    if last is not None:
        events = events.filter(recorded_at__gt=last.signed_at)
    return attach_descriptions(events.order_by("-pk")[:MAX_ACCESS_CHANGE_EVENTS])
