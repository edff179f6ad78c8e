"""Reconstruct who had which permission in an environment at a point in time."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from django.db.models import Q

from assurance.moment.history import History, data_of, object_id
from audit.models import Event
from audit.names import EventName
from catalog.audit_events import CatalogEvent
from catalog.grants import ONLY_PEOPLE
from catalog.models import Environment, Role, User, UserKind
from catalog.permissions import ENVIRONMENT_PERMISSIONS, TITLES, Permission

ASKED: Final = (
    Permission.APPROVE_CHANGE,
    Permission.DEPLOY,
    Permission.SUBMIT_CHANGE,
    Permission.ACTIVATE_POLICY,
    Permission.MANAGE_PROJECT,
    Permission.MANAGE_MEMBERS,
    Permission.MANAGE_SERVICE_ACCOUNTS,
    Permission.VIEW_AUDIT,
)
"""The permissions that are displayed, most privileged first."""

_MEMBERSHIPS: Final = (
    CatalogEvent.PROJECT_CREATED,
    CatalogEvent.MEMBERSHIP_GIVEN,
    CatalogEvent.MEMBERSHIP_ENDED,
    CatalogEvent.MEMBERSHIP_EXPIRED,
)
_TEAMS: Final = (CatalogEvent.TEAM_MEMBER_ADDED, CatalogEvent.TEAM_MEMBER_REMOVED)
_ACCOUNTS: Final = (
    CatalogEvent.PERSON_DEACTIVATED,
    CatalogEvent.PERSON_REACTIVATED,
    CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED,
)


@dataclass(frozen=True)
class Membership:
    """A past role assignment in the project.

    Attributes:
        account: The account's pseudonym. Empty for a team membership.
        team: The team slug. Empty for a direct membership.
        environments: Environment names. Empty means all.
        event: The event that created the membership.
    """

    account: str
    team: str
    role: str
    environments: Sequence[str]
    expires_at: str | None
    event: Event

    def holds_in(self, environment: Environment, permission: Permission) -> bool:
        """Return whether the membership's scope covers this environment for the permission."""
        if permission not in ENVIRONMENT_PERMISSIONS:
            return True
        return not self.environments or any(name in self.environments for name in environment.names)


@dataclass(frozen=True)
class Holder:
    """An account that had a permission, and the membership that provided it."""

    name: str
    pseudonym: str
    kind: str
    membership: Membership


@dataclass(frozen=True)
class Right:
    """A permission and the accounts that had it."""

    permission: Permission
    holders: Sequence[Holder]

    @property
    def title(self) -> str:
        return TITLES[self.permission]


@dataclass(frozen=True)
class _Members:
    """Team members, active accounts and role permissions at the point in time."""

    teams: Mapping[str, Iterable[str]]
    accounts: Mapping[str, User]
    verbs: Mapping[str, Iterable[str]]

    def of(self, membership: Membership) -> Iterator[User]:
        pseudonyms = (
            self.teams.get(membership.team, ()) if membership.team else [membership.account]
        )
        return (self.accounts[pseudonym] for pseudonym in pseudonyms if pseudonym in self.accounts)

    def hold(self, user: User, membership: Membership, permission: Permission) -> bool:
        if permission in ONLY_PEOPLE and user.kind != UserKind.PERSON:
            return False
        return permission.codename in self.verbs.get(membership.role, ())


def rights_in(environment: Environment, history: History) -> list[Right]:
    """Return the holders of each permission, in a constant number of queries."""
    live = _memberships(history)
    members = _members(live, history)
    return [
        Right(permission, _holders(environment, permission, live, members, history))
        for permission in ASKED
    ]


def administrators(history: History) -> list[User]:
    """Return the current superusers whose accounts existed at the time."""
    superusers = User.objects.filter(is_superuser=True, is_active=True, date_joined__lte=history.at)
    return list(superusers.order_by("username"))


def _holders(
    environment: Environment,
    permission: Permission,
    live: Sequence[Membership],
    members: _Members,
    history: History,
) -> list[Holder]:
    holders: dict[str, Holder] = {}
    for membership in live:
        if not membership.holds_in(environment, permission):
            continue
        for user in members.of(membership):
            if user.pseudonym not in holders and members.hold(user, membership, permission):
                cited = replace(membership, event=history.kept(membership.event))
                holders[user.pseudonym] = Holder(
                    user.display_name, user.pseudonym, user.kind, cited
                )
    return sorted(holders.values(), key=lambda holder: (holder.name, holder.pseudonym))


def _memberships(history: History) -> list[Membership]:
    """Return the memberships that were active at the time. Runs one query."""
    live: dict[Any, Membership] = {}
    events = history.events(*_MEMBERSHIPS).filter(project=history.project).order_by("pk")
    for event in history.sound(events):
        data = data_of(event)
        if event.type == CatalogEvent.PROJECT_CREATED:
            if data.get("first_role"):
                # A project's creator gets its first role without a separate event.
                first = Membership(event.actor, "", data["first_role"], (), None, event)
                live.setdefault("first", first)
        elif event.type == CatalogEvent.MEMBERSHIP_GIVEN:
            live[data["membership"]] = _given(event, data)
        else:
            _end(live, data)
    return [membership for membership in live.values() if not _has_run_out(membership, history.at)]


def _given(event: Event, data: Mapping[str, Any]) -> Membership:
    return Membership(
        data.get("account") or "",
        data.get("team") or "",
        data["role"],
        tuple(data.get("environments") or ()),
        data.get("expires_at"),
        event,
    )


def _end(live: dict[Any, Membership], data: Mapping[str, Any]) -> None:
    if live.pop(data["membership"], None) is not None:
        return
    first = live.get("first")
    if first and (first.account, first.role) == (data.get("account"), data["role"]):
        del live["first"]


def _has_run_out(membership: Membership, at: datetime) -> bool:
    return bool(membership.expires_at) and datetime.fromisoformat(str(membership.expires_at)) <= at


def _members(live: Sequence[Membership], history: History) -> _Members:
    teams = _teams({membership.team for membership in live if membership.team}, history)
    pseudonyms = {membership.account for membership in live if membership.account}
    pseudonyms.update(pseudonym for members in teams.values() for pseudonym in members)
    return _Members(
        teams,
        _active(pseudonyms, history),
        _verbs({membership.role for membership in live}, history),
    )


def _teams(slugs: set[str], history: History) -> dict[str, set[str]]:
    """Return each team's members at the time. Runs one query."""
    teams: dict[str, set[str]] = {slug: set() for slug in slugs}
    events = history.events(*_TEAMS).filter(facts__object__label__in=slugs).order_by("pk")
    for event in history.sound(events):
        members = teams[event.facts["object"]["label"]]
        if event.type == CatalogEvent.TEAM_MEMBER_ADDED:
            members.add(data_of(event)["account"])
        else:
            members.discard(data_of(event)["account"])
    return teams


def _active(pseudonyms: set[str], history: History) -> dict[str, User]:
    """Return the accounts that were active at the time. Runs two queries."""
    users = {user.pseudonym: user for user in User.objects.filter(pseudonym__in=pseudonyms)}
    inactive: set[str] = set()
    own = Q(stream__in=[user.audit_stream for user in users.values()])
    service_accounts = Q(project=history.project, type=CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED)
    events = history.events(*_ACCOUNTS).filter(own | service_accounts).order_by("pk")
    for event in history.sound(events):
        pseudonym = data_of(event).get("account_id") or str(object_id(event))
        if event.type == CatalogEvent.PERSON_REACTIVATED:
            inactive.discard(pseudonym)
        else:
            inactive.add(pseudonym)
    return {pseudonym: user for pseudonym, user in users.items() if pseudonym not in inactive}


def _verbs(slugs: set[str], history: History) -> dict[str, Iterable[str]]:
    """Return each role's past permissions by undoing later changes. Runs two queries."""
    permissions: dict[str, Iterable[str]] = {
        role.slug: role.permissions for role in Role.objects.filter(slug__in=slugs)
    }
    changes: list[EventName] = [CatalogEvent.ROLE_CHANGED]
    later = history.later(*changes).filter(facts__object__label__in=slugs).order_by("-pk")
    for event in history.sound(later):
        changed = data_of(event)["changed"].get("permissions")
        if changed:
            permissions[event.facts["object"]["label"]] = changed[0]
    return permissions
