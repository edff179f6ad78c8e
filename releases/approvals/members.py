"""Load the users who may approve in an environment, with their roles, teams and absences."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, QuerySet
from django.utils import timezone

from catalog.access.delegations import Delegations
from catalog.models import (
    Absence,
    Environment,
    EnvironmentUserObjectPermission,
    Membership,
    Team,
    UserKind,
)
from catalog.models.user import get_display_name
from catalog.permissions import Permission
from common.db.compiled_query import compiled_query, compiled_values
from releases.policy.document import ApprovalRule

type AbsenceSpan = tuple[datetime, datetime]
"""The start and end of an absence."""


class Approver(NamedTuple):
    username: str
    display_name: str


class RoleGrant(NamedTuple):
    user_id: int | None
    role: str
    may_approve: bool
    team_members: list[int]

    @property
    def holders(self) -> list[int]:
        """The user, or the members of the team."""
        return [self.user_id] if self.user_id else self.team_members


class EnvironmentMembers(NamedTuple):
    """The input of ``find_approvers``."""

    permitted: dict[int, Approver]
    memberships: Mapping[int, RoleGrant]
    teams: Mapping[str, set[int]]
    away: Mapping[int, Sequence[AbsenceSpan]]


def load_members(
    environment: Environment,
    rules: Sequence[ApprovalRule],
    delegations: Delegations,
    reviewers: Iterable[int] = (),
) -> EnvironmentMembers:
    """Run at most four queries. The ``reviewers`` have approved, perhaps with a role that has ended."""
    users = _load_permitted_users(environment.pk, timezone.now())
    permitted = {
        pk: Approver(username, get_display_name(username, *names))
        for pk, _, username, *names in users
    }
    present = {pk for pk, has_absence, *_ in users if not has_absence}
    return EnvironmentMembers(
        permitted,
        _get_own_memberships(environment, delegations),
        _get_team_members({slug for rule in rules for slug in rule.teams}),
        _get_absences({*permitted, *reviewers} - present),
    )


@compiled_values
def _load_permitted_users(environment_id: int, now: datetime) -> QuerySet[Any, Any]:
    grants: QuerySet[Any] = EnvironmentUserObjectPermission.objects.filter(
        content_object_id=environment_id, user__kind=UserKind.PERSON
    ).with_permission("approve_change", now)
    absences = Absence.objects.current_or_upcoming(now).filter(person=OuterRef("user"))
    return grants.values_list(
        "user",
        Exists(absences),
        "user__username",
        "user__full_name",
        "user__first_name",
        "user__last_name",
    )


@compiled_values
def _load_memberships(project_id: int, environment_id: int, now: datetime) -> QuerySet[Any, Any]:
    limits = Membership.environments.through.objects.filter(membership=OuterRef("pk"))
    members = Team.members.through.objects.filter(team=OuterRef("team")).values("user")
    memberships = Membership.objects.active(now).filter(
        ~Exists(limits) | Exists(limits.filter(environment=environment_id)), project=project_id
    )
    return memberships.values_list(
        "pk", "user", "role__slug", "role__permissions", ArraySubquery(members)
    )


@compiled_values
def _load_team_members(slugs: list[str]) -> QuerySet[Any, Any]:
    return Team.members.through.objects.filter(team__slug__in=slugs).values_list(
        "team__slug", "user"
    )


@compiled_query()
def _load_absences(people: list[int], now: datetime) -> QuerySet[Absence]:
    return Absence.objects.current_or_upcoming(now).filter(person__in=people)


def _get_own_memberships(
    environment: Environment, delegations: Delegations
) -> dict[int, RoleGrant]:
    """Return the active memberships that cover the environment, without delegated ones, by id."""
    delegated = {row.membership for row in delegations.rows}
    memberships = _load_memberships(environment.project_id, environment.pk, timezone.now())
    return {
        pk: RoleGrant(user, role, Permission.APPROVE_CHANGE.codename in permissions, members)
        for pk, user, role, permissions, members in memberships
        if pk not in delegated
    }


def _get_absences(people: set[int]) -> dict[int, list[AbsenceSpan]]:
    """Return the users' current and future absences; at most one query."""
    away: dict[int, list[AbsenceSpan]] = defaultdict(list)
    for row in _load_absences(list(people), timezone.now()) if people else ():
        away[row.person_id].append((row.starts_at, row.ends_at))
    return away


def _get_team_members(slugs: set[str]) -> dict[str, set[int]]:
    teams: dict[str, set[int]] = defaultdict(set)
    for slug, user_id in _load_team_members(list(slugs)) if slugs else ():
        teams[slug].add(user_id)
    return teams
