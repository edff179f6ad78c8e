"""Permission definitions and checks.

Grants are django-guardian object permissions with direct foreign keys to projects and environments.
All other models are filtered by project in a subquery (docs/adr/0007). A grant stops counting at
``expires_at``; the periodic task that deletes the row later is only cleanup.
"""

from enum import StrEnum
from typing import Any

from django.contrib.auth.models import Group
from django.contrib.auth.models import Permission as PermissionRow
from django.db.models import QuerySet
from django.utils import timezone

from catalog.errors import InvalidState, NotPermitted
from catalog.models.project import (
    Environment,
    EnvironmentUserObjectPermission,
    Project,
    ProjectUserObjectPermission,
)
from catalog.models.user import User, UserKind
from catalog.roles import get_granting_codenames
from common.db.compiled_query import compiled_query
from common.db.raw_sql import fetch_rows


class Permission(StrEnum):
    """A permission on a project or an environment."""

    VIEW_PROJECT = "catalog.view_project"
    MANAGE_PROJECT = "catalog.manage_project"
    MANAGE_MEMBERS = "catalog.manage_members"
    MANAGE_SERVICE_ACCOUNTS = "catalog.manage_service_accounts"
    REGISTER_ARTIFACT = "catalog.register_artifact"
    ADD_EVIDENCE = "catalog.add_evidence"
    SUPPRESS_FINDINGS = "catalog.excuse_findings"
    EDIT_MODEL_CARD = "catalog.edit_model_card"
    CREATE_RELEASE = "catalog.seal_release"
    QUARANTINE_CONTENT = "catalog.bar_content"
    ADD_QUARANTINE = "catalog.add_quarantine"
    MANAGE_CALENDAR = "catalog.manage_calendar"
    VIEW_AUDIT = "catalog.view_audit"
    SUBMIT_CHANGE = "catalog.submit_change"
    APPROVE_CHANGE = "catalog.approve_change"
    DEPLOY = "catalog.deploy_to_environment"
    HANDLE_INCIDENTS = "catalog.handle_incidents"
    ACTIVATE_POLICY = "catalog.activate_policy"
    WAIVE_GATE = "catalog.waive_gate"

    @property
    def codename(self) -> str:
        """The permission name without the app label."""
        return self.value.partition(".")[2]

    @property
    def released_codename(self) -> str:
        """The name in API errors. Released clients know only the wider permission that implies this one."""
        return get_granting_codenames(self.codename)[-1]


class GlobalPermission(StrEnum):
    """An installation-wide permission, stored as an ordinary Django permission."""

    ADD_PROJECT = "catalog.add_project"
    MANAGE_USERS = "catalog.manage_people"
    EDIT_POLICIES = "catalog.edit_policies"
    VIEW_GLOBAL_AUDIT = "catalog.view_whole_audit"
    MANAGE_PRIVACY = "catalog.manage_privacy"
    QUARANTINE_GLOBALLY = "catalog.bar_everywhere"
    MANAGE_GLOBAL_CALENDAR = "catalog.manage_whole_calendar"


class ReservedPermission(StrEnum):
    """A qualification for reviewers that no role or global permission gives."""

    SUPERUSER = "catalog.superuser"


ENVIRONMENT_PERMISSIONS = frozenset(
    {
        Permission.SUBMIT_CHANGE,
        Permission.APPROVE_CHANGE,
        Permission.DEPLOY,
        Permission.HANDLE_INCIDENTS,
        Permission.ACTIVATE_POLICY,
        Permission.WAIVE_GATE,
    }
)
PROJECT_PERMISSIONS = frozenset(Permission) - ENVIRONMENT_PERMISSIONS

PERMISSIONS_DISABLED_WHEN_ARCHIVED = frozenset(
    {
        Permission.REGISTER_ARTIFACT,
        Permission.ADD_EVIDENCE,
        Permission.SUPPRESS_FINDINGS,
        Permission.EDIT_MODEL_CARD,
        Permission.CREATE_RELEASE,
    }
)
"""Permissions that are disabled in an archived project.

Users can still revoke roles and tokens, quarantine content, and remove a freeze that is shared with
other projects.
"""

# Approving is separate from administering: these permissions come only from a role.
ROLE_ONLY_PERMISSIONS = frozenset({Permission.APPROVE_CHANGE, Permission.WAIVE_GATE})

GRANT_MODELS = {
    Project: ProjectUserObjectPermission,
    Environment: EnvironmentUserObjectPermission,
}


# ``objects.held_by(user, codename)`` for one object. Every action runs this check, and building and
# planning the query would take longer than executing it.
_HAS_GRANT_SQL = """
SELECT 1 FROM {table} user_grant
JOIN auth_permission perm ON perm.id = user_grant.permission_id
JOIN catalog_user account ON account.id = user_grant.user_id AND account.is_active
WHERE user_grant.content_object_id = %s AND user_grant.user_id = %s AND perm.codename = ANY(%s)
  AND (user_grant.expires_at IS NULL OR user_grant.expires_at > %s)
LIMIT 1
"""
_HAS_GRANT_SQL_BY_MODEL = {
    model: _HAS_GRANT_SQL.format(table=grants._meta.db_table)
    for model, grants in GRANT_MODELS.items()
}


def is_administrator(user: User) -> bool:
    """Return whether the user is a superuser or the system user, who can do everything except approve.

    The system user acts for management commands and periodic tasks. It cannot sign in and has no
    tokens.
    """
    return user.is_active and (user.is_superuser or user.kind == UserKind.SYSTEM)


def has_permission(user: User, permission: Permission, on: Project | Environment) -> bool:
    """Return whether the user currently has the permission. Inactive users have none."""
    if not user.is_active:
        return False
    if is_administrator(user) and permission not in ROLE_ONLY_PERMISSIONS:
        return True
    params = [on.pk, user.pk, get_granting_codenames(permission.codename), timezone.now()]
    return bool(fetch_rows(_HAS_GRANT_SQL_BY_MODEL[type(on)], params))


def require_permission(permission: Permission, user: User, on: Project | Environment) -> None:
    """Check that the user has the permission on the project or environment.

    Raises:
        InvalidState: the environment is retired or the project is archived.
        NotPermitted: the user lacks the permission.
    """
    is_allowed = has_permission(user, permission, on)
    if not is_allowed:
        _require_visible(permission, user, on)
    check_not_archived_or_retired(on, permission)
    if not is_allowed:
        scope_type = "environment" if isinstance(on, Environment) else "project"
        label = PERMISSION_LABELS[permission]
        raise NotPermitted(
            f"You do not have permission to {label} in the {scope_type} {on}. Ask a project "
            "administrator for a role that allows it.",
            extra={"permission": permission.released_codename},
        )


def _require_visible(permission: Permission, user: User, on: Project | Environment) -> None:
    """Deny without naming the project: a shared freeze or quarantine can lead to a hidden one."""
    project = on.project if isinstance(on, Environment) else on
    if not has_permission(user, Permission.VIEW_PROJECT, project):
        raise NotPermitted(
            f"You do not have permission to {PERMISSION_LABELS[permission]}, because you have "
            "no role in the project. Ask an administrator for access.",
            extra={"permission": permission.released_codename},
        )


def check_not_archived_or_retired(
    on: Project | Environment, permission: Permission | None = None
) -> None:
    """Reject actions in a retired environment or an archived project, for every user.

    Raises:
        InvalidState: the environment is retired or the project is archived.
    """
    if isinstance(on, Environment):
        if on.retired_at is not None:
            raise InvalidState(
                f"The environment {on} was retired on {on.retired_at:%Y-%m-%d}. A project "
                "administrator can restore it in the environment settings."
            )
    elif on.archived_at is not None and (
        permission is None or permission in PERMISSIONS_DISABLED_WHEN_ARCHIVED
    ):
        raise InvalidState(
            f"The project {on} was archived on {on.archived_at:%Y-%m-%d}. A project administrator "
            "can restore it in the project settings."
        )


def require_global_permission(permission: GlobalPermission, user: User) -> None:
    """Raise ``NotPermitted`` unless the user has the global permission."""
    if not has_global_permission(user, permission):
        raise NotPermitted(
            f"You do not have permission to {GLOBAL_PERMISSION_LABELS[permission].lower()}. Ask a Gatehouse "
            "administrator for access.",
            extra={"permission": permission.value.partition(".")[2]},
        )


def has_global_permission(user: User, permission: GlobalPermission) -> bool:
    """A faster ``user.has_perm``. As there, the permissions are loaded once for each instance."""
    if is_administrator(user) or not user.is_active:
        return user.is_active
    if user.global_codenames is None:
        user.global_codenames = {row.codename for row in _load_global_permissions(user.pk)}
    return permission.value.partition(".")[2] in user.global_codenames


@compiled_query()
def _load_global_permissions(user_id: int) -> QuerySet[PermissionRow]:
    own = User.user_permissions.through.objects.filter(user=user_id)
    of_groups = Group.permissions.through.objects.filter(group__user=user_id)
    granted = own.values("permission").union(of_groups.values("permission"), all=True)
    return PermissionRow.objects.filter(
        pk__in=granted, content_type__app_label="catalog"
    ).order_by()


def get_permitted_environment_ids(user: User, permission: Permission) -> QuerySet[Any, int]:
    """Return a subquery for the IDs of the environments where the user has the permission."""
    grants = EnvironmentUserObjectPermission.objects.granted_to(user, permission.codename)
    return grants.values_list("content_object_id", flat=True)


PERMISSION_LABELS = {
    Permission.VIEW_PROJECT: "view the project",
    Permission.MANAGE_PROJECT: "change settings",
    Permission.MANAGE_MEMBERS: "assign or remove roles",
    Permission.MANAGE_SERVICE_ACCOUNTS: "manage service accounts and tokens",
    Permission.REGISTER_ARTIFACT: "register artifact versions",
    Permission.ADD_EVIDENCE: "add evidence",
    Permission.SUPPRESS_FINDINGS: "suppress vulnerabilities",
    Permission.EDIT_MODEL_CARD: "edit or review model cards",
    Permission.CREATE_RELEASE: "create releases",
    Permission.QUARANTINE_CONTENT: "add and remove quarantines",
    Permission.ADD_QUARANTINE: "quarantine releases and versions",
    Permission.MANAGE_CALENDAR: "manage freezes and change windows",
    Permission.VIEW_AUDIT: "view the audit log",
    Permission.SUBMIT_CHANGE: "submit change requests",
    Permission.APPROVE_CHANGE: "approve or reject changes",
    Permission.DEPLOY: "manage deployments",
    Permission.HANDLE_INCIDENTS: "handle incidents",
    Permission.ACTIVATE_POLICY: "activate policies",
    Permission.WAIVE_GATE: "waive gates",
}

GLOBAL_PERMISSION_LABELS = {
    GlobalPermission.ADD_PROJECT: "Create projects",
    GlobalPermission.MANAGE_USERS: "Manage users, teams and roles",
    GlobalPermission.EDIT_POLICIES: "Edit and publish policies",
    GlobalPermission.VIEW_GLOBAL_AUDIT: "View the audit log of all projects",
    GlobalPermission.MANAGE_PRIVACY: "Manage erasures, legal holds and retention",
    GlobalPermission.QUARANTINE_GLOBALLY: "Quarantine releases and versions in all projects",
    GlobalPermission.MANAGE_GLOBAL_CALENDAR: "Manage freezes and change windows for all projects",
}
