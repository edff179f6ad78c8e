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

from audit.entries.timestamps import format_utc
from audit.models import Event
from catalog.grants import HUMAN_ONLY_PERMISSIONS
from catalog.models import Environment, Membership, Project, Team, User
from catalog.permissions import GlobalPermission, Permission
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document import ApprovalRule

EDIT_POLICIES_PERMISSION: Final = GlobalPermission.EDIT_POLICIES.value.partition(".")[2]
MANAGE_USERS_PERMISSION: Final = GlobalPermission.MANAGE_USERS.value.partition(".")[2]
GLOBAL_PERMISSION_TITLES: Final = {
    EDIT_POLICIES_PERMISSION: "Writes policies",
    MANAGE_USERS_PERMISSION: "Manages people, teams and roles",
}

PERMISSION_LABELS: Final[Mapping[str, str]] = {
    Permission.SUBMIT_CHANGE.codename: "request changes",
    Permission.APPROVE_CHANGE.codename: "approve",
    Permission.DEPLOY.codename: "deploy",
    Permission.HANDLE_INCIDENTS.codename: "handle incidents",
    Permission.ACTIVATE_POLICY.codename: "activate policies",
    EDIT_POLICIES_PERMISSION: "edit policies",
    Permission.MANAGE_PROJECT.codename: "manage project",
    Permission.MANAGE_MEMBERS.codename: "manage members",
    Permission.MANAGE_SERVICE_ACCOUNTS.codename: "manage service accounts",
    MANAGE_USERS_PERMISSION: "manage users",
    Permission.REGISTER_ARTIFACT.codename: "register artifacts",
    Permission.CREATE_RELEASE.codename: "create releases",
    Permission.ADD_EVIDENCE.codename: "add evidence",
    Permission.VIEW_AUDIT.codename: "read audit log",
    Permission.VIEW_PROJECT.codename: "view",
}
"""A short label for each permission, most privileged first."""

_USAGE_EVENTS: Final[Mapping[str, Collection[str]]] = {
    Permission.SUBMIT_CHANGE.codename: {"releases.submitted", "releases.withdrawn"},
    Permission.APPROVE_CHANGE.codename: {
        "releases.approved",
        "releases.confirmed",
        "releases.rejected",
    },
    Permission.DEPLOY.codename: {"deployments.attested", "deployments.reported"},
    Permission.HANDLE_INCIDENTS.codename: {
        "deployments.stop_requested",
        "deployments.declared_lost",
        "releases.locked",
        "releases.unpinned",
    },
    Permission.ACTIVATE_POLICY.codename: {"releases.policy_activated"},
    EDIT_POLICIES_PERMISSION: {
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
    MANAGE_USERS_PERMISSION: {
        "catalog.person_created",
        "catalog.person_changed",
        "catalog.person_deactivated",
        "catalog.team_created",
        "catalog.team_retired",
        "catalog.team_member_added",
        "catalog.team_member_removed",
        "catalog.role_created",
        "catalog.role_changed",
    },
    Permission.REGISTER_ARTIFACT.codename: {"catalog.artifact_version_registered"},
    Permission.CREATE_RELEASE.codename: {"releases.sealed"},
    Permission.ADD_EVIDENCE.codename: {"releases.evidence_added"},
}
"""The event types that show that a permission was used."""

_HUMAN_ONLY_PERMISSIONS: Final = frozenset(
    permission.codename for permission in HUMAN_ONLY_PERMISSIONS
)
_SUPERUSER_EXCLUDED_PERMISSIONS: Final = frozenset({Permission.APPROVE_CHANGE.codename})


class GrantSource(StrEnum):
    """How an account received a grant."""

    DIRECT = "direct"
    TEAM = "team"
    PORTAL = "portal"
    SUPERUSER = "superuser"


@dataclass(frozen=True, kw_only=True)
class AccessGrant:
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
        approval_rules: The rules that the holder can satisfy, each with its environment's name.
        last_used: When one of the permissions was last used, in this project or globally.
    """

    account: User
    way: GrantSource
    role: str
    title: str
    verbs: frozenset[str]
    environments: tuple[str, ...]
    team: Team | None = None
    membership: Membership | None = None
    until: datetime | None = None
    given_at: datetime | None = None
    given_by: str = ""
    approval_rules: tuple[tuple[ApprovalRule, str], ...] = ()
    last_used: datetime | None = None

    @property
    def counts_for(self) -> tuple[str, ...]:
        """The labels of the approval rules, such as ``Security in production``."""
        return tuple(f"{rule.title or rule.name} in {name}" for rule, name in self.approval_rules)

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
        return self.verbs if self.account.is_person else self.verbs - _HUMAN_ONLY_PERMISSIONS

    @property
    def permission_labels(self) -> list[str]:
        return [
            label
            for codename, label in PERMISSION_LABELS.items()
            if codename in self.effective_verbs
        ]

    @property
    def how(self) -> str:
        """A description of the grant's origin."""
        if self.way == GrantSource.TEAM:
            return f"through team {self.team}"
        if self.way == GrantSource.DIRECT:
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
            "until": format_utc(self.until),
            "verbs": sorted(self.effective_verbs),
            "counts_for": list(self.counts_for),
        }


@dataclass(frozen=True)
class EnvironmentRules:
    """An environment and its active approval rules."""

    environment: Environment
    rules: tuple[ApprovalRule, ...]


def get_environment_rules(project: Project) -> list[EnvironmentRules]:
    """Return the environments in promotion order with their rules. Runs three queries."""
    environments = list(project.environments.in_use().order_by("position"))
    rules = {
        pk: tuple(dict.fromkeys(effective.policy.all_approval_rules))
        for pk, effective in get_effective_policies(environments).items()
        if effective.policy
    }
    return [
        EnvironmentRules(environment, rules.get(environment.pk, ())) for environment in environments
    ]


def get_access_grants(project: Project, places: Sequence[EnvironmentRules]) -> list[AccessGrant]:
    """Return all active grants, sorted by account name, in a constant number of queries."""
    grants = [
        *_get_membership_grants(project, places),
        *_get_global_grants(places),
        *_get_superuser_grants(places),
    ]
    last_uses = _get_last_uses(project, {right.account.pseudonym for right in grants})
    return sorted(
        (_add_last_use(right, last_uses) for right in grants),
        key=lambda right: (right.account.display_name.casefold(), right.account.pk, right.key),
    )


def _get_membership_grants(
    project: Project, places: Sequence[EnvironmentRules]
) -> Iterator[AccessGrant]:
    memberships = (
        Membership.objects.active()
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
        for account in _get_members(membership):
            if account.is_active:
                yield _build_membership_grant(membership, account, in_scope)


def _get_members(membership: Membership) -> Collection[User]:
    if membership.team is None:
        return [membership.user] if membership.user else []
    return list(membership.team.members.all())


def _build_membership_grant(
    membership: Membership, account: User, in_scope: Sequence[EnvironmentRules]
) -> AccessGrant:
    verbs = frozenset(membership.role.permissions)
    return AccessGrant(
        account=account,
        way=GrantSource.TEAM if membership.team else GrantSource.DIRECT,
        role=membership.role.slug,
        title=membership.role.title,
        verbs=verbs,
        environments=tuple(place.environment.name for place in in_scope),
        team=membership.team,
        membership=membership,
        until=membership.expires_at,
        given_at=membership.created_at,
        given_by=membership.created_by.display_name,
        approval_rules=tuple(_get_eligible_rules(membership, account, verbs, in_scope)),
    )


def _get_eligible_rules(
    membership: Membership,
    account: User,
    verbs: frozenset[str],
    in_scope: Sequence[EnvironmentRules],
) -> Iterator[tuple[ApprovalRule, str]]:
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
                yield rule, place.environment.name


def _get_global_grants(places: Sequence[EnvironmentRules]) -> Iterator[AccessGrant]:
    rows = PermissionRow.objects.filter(
        content_type__app_label="catalog", codename__in=list(GLOBAL_PERMISSION_TITLES)
    )
    for row in rows:
        holders = User.objects.filter(
            Q(user_permissions=row) | Q(groups__permissions=row), is_active=True
        )
        for account in holders.distinct():
            yield AccessGrant(
                account=account,
                way=GrantSource.PORTAL,
                role=row.codename,
                title=GLOBAL_PERMISSION_TITLES[row.codename],
                verbs=frozenset({row.codename}),
                environments=tuple(place.environment.name for place in places),
            )


def _get_superuser_grants(places: Sequence[EnvironmentRules]) -> Iterator[AccessGrant]:
    all_codenames = frozenset(
        {*(permission.codename for permission in Permission), *GLOBAL_PERMISSION_TITLES}
    )
    for account in User.objects.filter(is_superuser=True, is_active=True):
        yield AccessGrant(
            account=account,
            way=GrantSource.SUPERUSER,
            role="superuser",
            title="Superuser",
            verbs=all_codenames - _SUPERUSER_EXCLUDED_PERMISSIONS,
            environments=tuple(place.environment.name for place in places),
        )


def _get_last_uses(
    project: Project, pseudonyms: Collection[str]
) -> dict[tuple[str, str], datetime]:
    """Return the latest event time for each (pseudonym, event type). Runs one query."""
    types = {event_type for group in _USAGE_EVENTS.values() for event_type in group}
    events = Event.objects.filter(
        Q(project=project.slug) | Q(project=None), actor__in=pseudonyms, type__in=types
    )
    rows = events.order_by().values_list("actor", "type").annotate(Max("recorded_at"))
    return {(actor, name): at for actor, name, at in rows}


def _add_last_use(right: AccessGrant, last_uses: Mapping[tuple[str, str], datetime]) -> AccessGrant:
    times = [
        last_uses[right.account.pseudonym, name]
        for codename in right.effective_verbs
        for name in _USAGE_EVENTS.get(codename, ())
        if (right.account.pseudonym, name) in last_uses
    ]

    return replace(right, last_used=max(times, default=None))
