"""Assign a project role to a user, service account or team."""

from collections.abc import Collection
from datetime import datetime

from django.utils import timezone

from audit.entries.timestamps import format_utc
from audit.recording.record import record
from catalog.access.membership_events import build_membership_facts, build_private_member_fields
from catalog.actions.expire_memberships import end_expired_memberships
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import reject_duplicates
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.grants import HUMAN_ONLY_PERMISSIONS, sync_grants
from catalog.models import Environment, Membership, Project, Role, Team, User
from catalog.permissions import Permission, is_administrator, require_permission
from catalog.protection.access import review_role_grant
from catalog.protection.confirmations import request_ci_confirmation
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed

MANAGEMENT_PERMISSIONS = frozenset(
    permission.codename
    for permission in (
        Permission.MANAGE_PROJECT,
        Permission.MANAGE_MEMBERS,
        Permission.MANAGE_SERVICE_ACCOUNTS,
    )
)
_READ_PERMISSIONS = {Permission.VIEW_PROJECT.codename, Permission.VIEW_AUDIT.codename}


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("give_membership")
def grant_membership(
    project: Project,
    *,
    role: Role,
    user: User | None = None,
    team: Team | None = None,
    environments: Collection[Environment] = (),
    expires_at: datetime | None = None,
    by: User,
) -> Membership:
    """Assign a role. Without ``environments``, it applies to all current and future environments.

    Raises:
        NotPermitted: without ``manage_members`` in the project, or when assigning to oneself.
        InvalidInput: not exactly one of ``user`` and ``team`` is given, the account cannot have the
            role, an environment belongs to another project, or the expiry is in the past.
        AlreadyExists: the role is already assigned.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    # Standard lock order. Concurrent changes to the team or the role wait for this transaction.
    user = lock_row(user) if user else None
    role = lock_row(role)
    team = lock_row(team) if team else None
    project = lock_row(project)
    require_permission(Permission.MANAGE_MEMBERS, by, project)
    _check_member(project, user, team)
    _forbid_self_assignment(user, team, by)
    _check_role_allowed(role, user)
    _check_limits(project, role, environments, expires_at)
    membership = _create_membership(project, role, user, team, expires_at, by)
    membership.environments.set(environments)
    if not _require_review(membership) and user and not user.is_person:
        _request_confirmation(membership, user, by)
    sync_grants(project)
    record(
        CatalogEvent.MEMBERSHIP_GRANTED,
        subject=project,
        by=by,
        private=build_private_member_fields(membership),
        limits=_format_limits(environments, expires_at),
        **build_membership_facts(membership),
    )
    return membership


def _request_confirmation(membership: Membership, user: User, by: User) -> None:
    """Any holder of the account's tokens can use the role, so one that writes must be confirmed."""
    role = membership.role
    if set(role.permissions) - _READ_PERMISSIONS:
        membership.confirmation_ids = request_ci_confirmation(
            user.service_account, "role", {"new role": role.slug}, by=by
        )
        membership.save(update_fields=["confirmation_ids"])


def _require_review(membership: Membership) -> bool:
    user, team = membership.user, membership.team
    grantees = [user] if user else list(User.objects.filter(teams=team).order_by("pk"))
    return review_role_grant(
        membership,
        summary=f"Grant the role {membership.role.slug} in {membership.project.slug}",
        details={
            "team": team.slug if team else None,
            "users": ", ".join(grantee.username for grantee in grantees),
            **({"synced from": team.directory_groups} if team and team.directory_groups else {}),
            "expires": format_utc(membership.expires_at) or "never",
        },
        grantees=grantees,
    )


def _create_membership(
    project: Project,
    role: Role,
    user: User | None,
    team: Team | None,
    expires_at: datetime | None,
    by: User,
) -> Membership:
    # An expired membership that has not been swept yet would violate the unique constraint.
    end_expired_memberships(project)
    existing = Membership.objects.filter(project=project, role=role, user=user, team=team).active()
    member_name = user.username if user else f"The team {team}"
    message = (
        f"{member_name} already has the role {role.slug} in {project.slug}. Remove that role first."
    )
    if existing.exists():
        raise AlreadyExists(message, fields={"role": [message]})
    with reject_duplicates("role", message):
        return Membership.objects.create(
            project=project, role=role, user=user, team=team, expires_at=expires_at, created_by=by
        )


def _check_member(project: Project, user: User | None, team: Team | None) -> None:
    if (user is None) == (team is None):
        raise InvalidInput.for_field("user", "Specify either a user or a team.")
    if team:
        team.require_not_retired()
    if user is None:
        return
    if not user.is_active:
        raise InvalidInput.for_field("user", f"The account {user.username} is deactivated.")
    if not user.is_person and not _is_service_account_of(user, project):
        raise InvalidInput.for_field(
            "user",
            f"{user.username} is not a service account of {project.slug}. Service accounts can "
            "have roles only in their own project.",
        )


def _is_service_account_of(user: User, project: Project) -> bool:
    return project.service_accounts.filter(user=user).exists()


def _forbid_self_assignment(user: User | None, team: Team | None, by: User) -> None:
    includes_self = (user is not None and user.pk == by.pk) or (
        team is not None and team.members.filter(pk=by.pk).exists()
    )
    if includes_self and not is_administrator(by):
        raise NotPermitted(
            "You cannot assign a role to yourself or to your own team. Ask another project administrator."
        )


def _check_role_allowed(role: Role, user: User | None) -> None:
    if user is None or user.is_person:
        return
    human_only = {
        permission.codename for permission in HUMAN_ONLY_PERMISSIONS
    } & MANAGEMENT_PERMISSIONS
    if forbidden := human_only.intersection(role.permissions):
        raise InvalidInput.for_field(
            "role",
            f"Service accounts cannot have the role {role.slug} because it includes "
            f"{', '.join(sorted(forbidden))}.",
        )


def _check_limits(
    project: Project,
    role: Role,
    environments: Collection[Environment],
    expires_at: datetime | None,
) -> None:
    if expires_at is not None and expires_at <= timezone.now():
        raise InvalidInput.for_field("expires_at", "The expiry date must be in the future.")
    foreign = [
        environment.name for environment in environments if environment.project_id != project.pk
    ]
    if foreign:
        raise InvalidInput.for_field(
            "environments",
            f"These environments do not belong to {project.slug}: {', '.join(foreign)}.",
        )
    if environments and (forbidden := MANAGEMENT_PERMISSIONS.intersection(role.permissions)):
        raise InvalidInput.for_field(
            "environments",
            f"The role {role.slug} cannot be limited to environments because it includes "
            f"project-wide permissions: {', '.join(sorted(forbidden))}.",
        )


def _format_limits(environments: Collection[Environment], expires_at: datetime | None) -> str:
    names = ", ".join(sorted(environment.name for environment in environments))
    scope_text = f" on {names} only" if names else ""
    expiry_text = f" until {expires_at:%Y-%m-%d %H:%M} UTC" if expires_at else ""
    return scope_text + expiry_text
