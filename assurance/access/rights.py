"""A project's access grants: their permissions, origin and last use.

A grant is an account's direct or team membership, a global permission, or superuser status. Grants
are computed on demand and never stored.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from django.contrib.auth.models import Permission as PermissionRow
from django.db.models import Max, Q

from audit.models import Event
from audit.times import in_utc
from catalog.grants import ONLY_PEOPLE
from catalog.models import Environment, Membership, Project, Team, User
from catalog.permissions import Permission, PortalPermission
from releases.baselines.effective import effective_policies
from releases.policy_document import ApprovalRule

EDIT_POLICIES: Final = PortalPermission.EDIT_POLICIES.value.partition(".")[2]
MANAGE_PEOPLE: Final = PortalPermission.MANAGE_PEOPLE.value.partition(".")[2]
PORTAL_TITLES: Final = {
    EDIT_POLICIES: "Writes policies",
    MANAGE_PEOPLE: "Manages people, teams and roles",
}

POWERS: Final[Mapping[str, str]] = {
    Permission.SUBMIT_CHANGE.codename: "request changes",
    Permission.APPROVE_CHANGE.codename: "approve",
    Permission.DEPLOY.codename: "deploy",
    Permission.ACTIVATE_POLICY.codename: "activate policies",
    EDIT_POLICIES: "edit policies",
    Permission.MANAGE_PROJECT.codename: "manage project",
    Permission.MANAGE_MEMBERS.codename: "manage members",
    Permission.MANAGE_SERVICE_ACCOUNTS.codename: "manage service accounts",
    MANAGE_PEOPLE: "manage users",
    Permission.REGISTER_ARTIFACT.codename: "register artifacts",
    Permission.SEAL_RELEASE.codename: "create releases",
    Permission.ADD_EVIDENCE.codename: "add evidence",
    Permission.VIEW_AUDIT.codename: "read audit log",
    Permission.VIEW_PROJECT.codename: "view",
}
"""A short label for each permission, most privileged first."""

_USES: Final[Mapping[str, Collection[str]]] = {
    Permission.SUBMIT_CHANGE.codename: {"releases.submitted", "releases.withdrawn"},
    Permission.APPROVE_CHANGE.codename: {"releases.approved", "releases.rejected"},
    Permission.DEPLOY.codename: {"deployments.attested", "deployments.reported"},
    Permission.ACTIVATE_POLICY.codename: {"releases.policy_activated"},
    EDIT_POLICIES: {
        "releases.policy_created",
        "releases.policy_version_saved",
        "releases.policy_published",
        "releases.baseline_activated",
        "releases.baseline_removed",
    },
    Permission.MANAGE_PROJECT.codename: {
        "catalog.project_changed",
        "catalog.environment_created",
        "catalog.environment_changed",
        "catalog.environment_retired",
        "catalog.environment_reinstated",
        "catalog.project_archived",
        "catalog.project_unarchived",
        "deployments.target_set",
        "deployments.binding_added",
        "deployments.binding_removed",
    },
    Permission.MANAGE_MEMBERS.codename: {"catalog.membership_given", "catalog.membership_ended"},
    Permission.MANAGE_SERVICE_ACCOUNTS.codename: {
        "catalog.service_account_created",
        "catalog.service_account_deactivated",
        "catalog.token_issued",
        "catalog.token_revoked",
    },
    MANAGE_PEOPLE: {
        "catalog.person_created",
        "catalog.person_changed",
        "catalog.person_deactivated",
        "catalog.team_created",
        "catalog.team_member_added",
        "catalog.team_member_removed",
        "catalog.role_created",
        "catalog.role_changed",
    },
    Permission.REGISTER_ARTIFACT.codename: {"catalog.artifact_version_registered"},
    Permission.SEAL_RELEASE.codename: {"releases.sealed"},
    Permission.ADD_EVIDENCE.codename: {"releases.evidence_added"},
}
"""The event types that show that a permission was used."""

_NOT_FOR_MACHINES: Final = frozenset(permission.codename for permission in ONLY_PEOPLE)
_NOT_BY_STANDING: Final = frozenset({Permission.APPROVE_CHANGE.codename})


class Way(StrEnum):
    """How an account received a grant."""

    DIRECT = "direct"
    TEAM = "team"
    PORTAL = "portal"
    SUPERUSER = "superuser"


@dataclass(frozen=True, kw_only=True)
class Right:
    """One access grant of one account.

    Attributes:
        role: The role slug, the global permission's codename, or ``superuser``.
        title: The display name. It is part of the signed review document.
        team: The team that provides the grant, if any.
        membership: The membership that provides the grant, if any.
        verbs: The role's permission codenames, including any denied to service accounts.
        environments: The environments in which environment-level permissions apply.
        until: The expiry time.
        given_by: The name of the user who created the membership, if any.
        counts_for: The approval rules the holder can satisfy, such as ``Security in production``.
        last_used: When one of the permissions was last used, in this project or globally.
    """

    account: User
    way: Way
    role: str
    title: str
    verbs: frozenset[str]
    environments: tuple[str, ...]
    team: Team | None = None
    membership: Membership | None = None
    until: datetime | None = None
    given_at: datetime | None = None
    given_by: str = ""
    counts_for: tuple[str, ...] = ()
    last_used: datetime | None = None

    @property
    def key(self) -> str:
        """The stable identifier that decisions refer to."""
        source = (
            f"membership-{self.membership.pk}" if self.membership else f"{self.way}-{self.role}"
        )
        return f"{source}.{self.account.pseudonym}"

    @property
    def effective_verbs(self) -> frozenset[str]:
        """The permission codenames that the account actually has through this grant."""
        return self.verbs if self.account.is_person else self.verbs - _NOT_FOR_MACHINES

    @property
    def powers(self) -> list[str]:
        """The labels of the effective permissions."""
        return [label for codename, label in POWERS.items() if codename in self.effective_verbs]

    @property
    def how(self) -> str:
        """A description of the grant's origin."""
        if self.way == Way.TEAM:
            return f"through team {self.team}"
        if self.way == Way.DIRECT:
            return f"granted by {self.given_by}" if self.given_by else "granted directly"
        return "instance-wide"

    @property
    def document(self) -> dict[str, Any]:
        """The grant as JSON, with the account's pseudonym. Stored decisions are compared with it."""
        return {
            "key": self.key,
            "account": self.account.pseudonym,
            "kind": str(self.account.kind),
            "way": str(self.way),
            "role": self.role,
            "title": self.title,
            "team": self.team.slug if self.team else None,
            "environments": list(self.environments),
            "until": in_utc(self.until),
            "verbs": sorted(self.effective_verbs),
            "counts_for": list(self.counts_for),
        }


@dataclass(frozen=True)
class Place:
    """An environment and its active approval rules."""

    environment: Environment
    rules: tuple[ApprovalRule, ...]


def places_of(project: Project) -> list[Place]:
    """Return the environments in promotion order with their rules. Runs three queries."""
    environments = list(project.environments.in_use().order_by("position"))
    rules = {
        pk: tuple(dict.fromkeys(effective.policy.every_rule))
        for pk, effective in effective_policies(environments).items()
        if effective.policy
    }
    return [Place(environment, rules.get(environment.pk, ())) for environment in environments]


def rights_in(project: Project, places: Sequence[Place]) -> list[Right]:
    """Return all active grants, sorted by account name, in a constant number of queries."""
    grants = [
        *_by_membership(project, places),
        *_by_portal_permission(places),
        *_by_standing(places),
    ]
    last_uses = _last_uses(project, {right.account.pseudonym for right in grants})
    return sorted(
        (_with_use(right, last_uses) for right in grants),
        key=lambda right: (right.account.display_name.casefold(), right.account.pk, right.key),
    )


def _by_membership(project: Project, places: Sequence[Place]) -> Iterator[Right]:
    memberships = (
        Membership.objects.live()
        .filter(project=project)
        .select_related("user", "team", "role", "created_by")
        .prefetch_related("environments", "team__members")
    )
    for membership in memberships:
        environment_ids = {environment.pk for environment in membership.environments.all()}
        in_scope = [
            place
            for place in places
            if not environment_ids or place.environment.pk in environment_ids
        ]
        for account in _holders(membership):
            if account.is_active:
                yield _membership_right(membership, account, in_scope)


def _holders(membership: Membership) -> Collection[User]:
    if membership.team is None:
        return [membership.user] if membership.user else []
    return list(membership.team.members.all())


def _membership_right(membership: Membership, account: User, in_scope: Sequence[Place]) -> Right:
    verbs = frozenset(membership.role.permissions)
    return Right(
        account=account,
        way=Way.TEAM if membership.team else Way.DIRECT,
        role=membership.role.slug,
        title=membership.role.title,
        verbs=verbs,
        environments=tuple(place.environment.name for place in in_scope),
        team=membership.team,
        membership=membership,
        until=membership.expires_at,
        given_at=membership.created_at,
        given_by=membership.created_by.display_name,
        counts_for=tuple(_counts_for(membership, account, verbs, in_scope)),
    )


def _counts_for(
    membership: Membership, account: User, verbs: frozenset[str], in_scope: Sequence[Place]
) -> Iterator[str]:
    if Permission.APPROVE_CHANGE.codename not in verbs or not account.is_person:
        return
    team = membership.team.slug if membership.team else None
    for place in in_scope:
        for rule in place.rules:
            if (
                membership.role.slug in rule.roles
                or team in rule.teams
                or account.username in rule.users
            ):
                yield f"{rule.title or rule.name} in {place.environment.name}"


def _by_portal_permission(places: Sequence[Place]) -> Iterator[Right]:
    rows = PermissionRow.objects.filter(
        content_type__app_label="catalog", codename__in=list(PORTAL_TITLES)
    )
    for row in rows:
        holders = User.objects.filter(
            Q(user_permissions=row) | Q(groups__permissions=row), is_active=True
        )
        for account in holders.distinct():
            yield Right(
                account=account,
                way=Way.PORTAL,
                role=row.codename,
                title=PORTAL_TITLES[row.codename],
                verbs=frozenset({row.codename}),
                environments=tuple(place.environment.name for place in places),
            )


def _by_standing(places: Sequence[Place]) -> Iterator[Right]:
    all_codenames = frozenset({*(permission.codename for permission in Permission), *PORTAL_TITLES})
    for account in User.objects.filter(is_superuser=True, is_active=True):
        yield Right(
            account=account,
            way=Way.SUPERUSER,
            role="superuser",
            title="Superuser",
            verbs=all_codenames - _NOT_BY_STANDING,
            environments=tuple(place.environment.name for place in places),
        )


def _last_uses(project: Project, pseudonyms: Collection[str]) -> dict[tuple[str, str], datetime]:
    """Return the latest event time for each (pseudonym, event type). Runs one query."""
    types = {event_type for group in _USES.values() for event_type in group}
    events = Event.objects.filter(
        Q(project=project.slug) | Q(project=None), actor__in=pseudonyms, type__in=types
    )
    rows = events.order_by().values_list("actor", "type").annotate(Max("recorded_at"))
    return {(actor, name): at for actor, name, at in rows}


def _with_use(right: Right, last_uses: Mapping[tuple[str, str], datetime]) -> Right:
    times = [
        last_uses[right.account.pseudonym, name]
        for codename in right.effective_verbs
        for name in _USES.get(codename, ())
        if (right.account.pseudonym, name) in last_uses
    ]

    return replace(right, last_used=max(times, default=None))
