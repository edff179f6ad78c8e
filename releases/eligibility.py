"""Who may sign a change request, for which rule, and who may not although they hold the role.

Nobody approves their own change: not the requester, not the person who sealed the release, not an
author of a commit in it, not whoever registered or trained a model in it (design, rule 4). No role and
no superuser flag changes that.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from datetime import datetime
from typing import TypeAlias

from catalog.models import (
    Absence,
    ArtifactKind,
    ArtifactVersion,
    Environment,
    EnvironmentUserObjectPermission,
    Membership,
    Team,
    User,
    UserKind,
)
from models_registry.models import RetrainingRequest
from releases.authorship import Authors
from releases.models import ChangeRequest, Release
from releases.policy_document import ApprovalRule
from releases.quorum import Rule

Away: TypeAlias = tuple[datetime, datetime]
"""From when until when."""


@dataclass(frozen=True)
class Approvers:
    """Who counts for which rule.

    Attributes:
        people: every account that some rule names and that may approve here, by id.
        holders: rule name → ids of those who hold what the rule asks for.
        excluded: id → why this person may not sign this change.
        roles: id → the roles they hold here.
        away: id → from when until when, now or later.
    """

    people: Mapping[int, User]
    holders: Mapping[str, frozenset[int]]
    excluded: Mapping[int, str]
    roles: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    away: Mapping[int, Sequence[Away]] = field(default_factory=dict)

    def eligible(self, rule: str) -> frozenset[int]:
        """Return who may sign for the rule."""
        return frozenset(self.holders[rule] - self.excluded.keys())

    def away_until(self, person: int, at: datetime) -> datetime | None:
        """Return until when the person is away at that moment."""
        spans = self.away.get(person, ())
        return next((ends for begins, ends in spans if begins <= at < ends), None)

    def quorum_rules(self, rules: Sequence[ApprovalRule]) -> list[Rule[int]]:
        """Return the rules with their eligible people, for the matching."""
        return [Rule(rule.name, rule.required, self.eligible(rule.name)) for rule in rules]


def approvers_of(
    change_request: ChangeRequest,
    rules: Sequence[ApprovalRule],
    versions: Sequence[ArtifactVersion],
    authors: Authors,
    signed_before: AbstractSet[int] = frozenset(),
) -> Approvers:
    """Return who may sign the change request now; a constant number of queries.

    Args:
        signed_before: who signed when fewer people were taken for authors; their signatures stand.
    """
    grants = EnvironmentUserObjectPermission.objects.filter(
        content_object_id=change_request.environment_id, user__kind=UserKind.PERSON
    )
    people = {
        grant.user_id: grant.user
        for grant in grants.with_permission("approve_change").select_related("user")
    }
    memberships = _memberships_at(change_request)
    teams = _team_members({slug for rule in rules for slug in rule.teams})
    wrote = {
        person: what
        for person, what in authors.known.items()
        if person not in signed_before or person in authors.known_before
    }
    excluded = _excluded(change_request, versions, wrote)
    everybody = _roles_of(memberships)
    # Who stands in for an author is no way around them: that role does not count.
    roles = _roles_of(each for each in memberships if _stands_for(each) not in excluded)
    holders = {rule.name: _holders(rule, people, everybody, teams) for rule in rules}
    counting = {rule.name: _holders(rule, people, roles, teams) for rule in rules}
    lent = frozenset[int]().union(*holders.values()) - frozenset().union(*counting.values())
    for person in lent:
        excluded.setdefault(person, "stand in for somebody whose change this is")
    return Approvers(
        people=people,
        holders={name: found | (holders[name] & lent) for name, found in counting.items()},
        excluded=excluded,
        roles={person: tuple(sorted(slugs)) for person, slugs in roles.items()},
        away=_away(people),
    )


def holders_at(environment: Environment, rules: Sequence[ApprovalRule]) -> Approvers:
    """Return who holds what the rules ask for there, before anybody knows whose change it is."""
    nobodys = ChangeRequest(
        environment=environment,
        project_id=environment.project_id,
        release=Release(sealed_by_id=0),
        requested_by_id=0,
    )
    return approvers_of(nobodys, rules, [], Authors({}, ()))


def _memberships_at(change_request: ChangeRequest) -> list[Membership]:
    """Return what is in force at the environment."""
    memberships = (
        Membership.objects.live()
        .filter(project_id=change_request.project_id)
        .select_related("role", "as_deputy__stands_for")
        .prefetch_related("environments", "team__members")
    )
    here = change_request.environment_id
    return [
        membership
        for membership in memberships
        if here in (limited_to := {each.pk for each in membership.environments.all()})
        or not limited_to
    ]


def _roles_of(memberships: Iterable[Membership]) -> dict[int, set[str]]:
    """Return account id → roles, by person or by team."""
    roles: dict[int, set[str]] = defaultdict(set)
    for membership in memberships:
        for user_id in _members(membership):
            roles[user_id].add(membership.role.slug)
    return roles


def _stands_for(membership: Membership) -> int | None:
    """Return the absent person whose role it is, if it is a deputy's."""
    deputy = getattr(membership, "as_deputy", None)
    return deputy.stands_for.user_id if deputy else None


def _away(people: Iterable[int]) -> dict[int, list[Away]]:
    """Return when they are away, now or soon; one query."""
    away: dict[int, list[Away]] = defaultdict(list)
    rows = Absence.objects.ahead().filter(person__in=list(people))
    for person, begins, ends in rows.values_list("person", "starts_at", "ends_at"):
        away[person].append((begins, ends))
    return away


def _members(membership: Membership) -> list[int]:
    if membership.team is None:
        return [membership.user_id] if membership.user_id else []
    return [user.pk for user in membership.team.members.all()]


def _team_members(slugs: set[str]) -> dict[str, set[int]]:
    if not slugs:
        return {}
    teams = Team.objects.filter(slug__in=slugs).prefetch_related("members")
    return {team.slug: {user.pk for user in team.members.all()} for team in teams}


def _holders(
    rule: ApprovalRule,
    people: Mapping[int, User],
    roles: Mapping[int, set[str]],
    teams: Mapping[str, set[int]],
) -> frozenset[int]:
    wanted = set(rule.roles)
    named = set(rule.users)
    in_teams: set[int] = set().union(*(teams.get(slug, set()) for slug in rule.teams))
    return frozenset(
        person
        for person, user in people.items()
        if roles.get(person, set()) & wanted or person in in_teams or user.username in named
    )


def _excluded(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion], wrote: Mapping[int, str]
) -> dict[int, str]:
    """Return account id → the reason that weighs first."""
    excluded: dict[int, str] = {person: f"{what} in this release" for person, what in wrote.items()}
    models = [each for each in versions if each.artifact.kind == ArtifactKind.MODEL]
    excluded |= _who_asked_for_training(models)
    for version in models:
        excluded[version.registered_by_id] = f"registered the model {version}"
    excluded[change_request.release.sealed_by_id] = "sealed this release"
    excluded[change_request.requested_by_id] = "asked for this change"
    return excluded


def _who_asked_for_training(models: Sequence[ArtifactVersion]) -> dict[int, str]:
    """Return who had these versions trained: it is their change, whoever carried it out."""
    if not models:
        return {}
    named = {version.pk: version for version in models}
    asked = RetrainingRequest.objects.filter(version__artifact_version__in=named)
    return {
        person: f"asked for {named[version]} to be trained"
        for person, version in asked.values_list("requested_by", "version__artifact_version")
    }
