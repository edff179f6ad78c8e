"""A user's permissions in a project, so that pages offer only allowed actions. Actions check again."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import orjson
from django.db.models import TextField
from django.db.models.expressions import RawSQL

from catalog.models import Project, User
from catalog.permissions import ROLE_ONLY_PERMISSIONS, Permission, is_administrator
from catalog.roles import get_granting_codenames
from common.db.raw_sql import fetch_rows


@dataclass(frozen=True)
class ProjectPermissions:
    """One user's permissions on a project and its environments."""

    on_project: frozenset[str] = frozenset()
    on_environments: Mapping[int, frozenset[str]] = field(default_factory=dict)
    is_admin: bool = False

    def has(self, permission: Permission, environment_id: int | None = None) -> bool:
        """Return whether the user has the permission on the project, or on the given environment."""
        if self.is_admin and permission not in ROLE_ONLY_PERMISSIONS:
            return True
        if environment_id is None:
            return _grants(self.on_project, permission)
        return _grants(self.on_environments.get(environment_id, frozenset()), permission)

    def has_in_any_environment(self, permission: Permission) -> bool:
        """Return whether the user has the permission on at least one environment."""
        if self.is_admin and permission not in ROLE_ONLY_PERMISSIONS:
            return True
        return any(_grants(codenames, permission) for codenames in self.on_environments.values())


def _grants(codenames: frozenset[str], permission: Permission) -> bool:
    return not codenames.isdisjoint(get_granting_codenames(permission.codename))


PROJECT_PERMISSIONS_SQL: Final = """json_build_object(
    'project', ARRAY(
        SELECT perm.codename FROM catalog_projectuserobjectpermission user_grant
        JOIN auth_permission perm ON perm.id = user_grant.permission_id
        JOIN catalog_user account ON account.id = user_grant.user_id AND account.is_active
        WHERE user_grant.content_object_id = p.id AND user_grant.user_id = %(caller)s
          AND (user_grant.expires_at IS NULL OR user_grant.expires_at > statement_timestamp())
    ),
    'environments', ARRAY(
        SELECT json_build_array(user_grant.content_object_id, perm.codename)
        FROM catalog_environmentuserobjectpermission user_grant
        JOIN catalog_environment env ON env.id = user_grant.content_object_id AND env.project_id = p.id
        JOIN auth_permission perm ON perm.id = user_grant.permission_id
        JOIN catalog_user account ON account.id = user_grant.user_id AND account.is_active
        WHERE user_grant.user_id = %(caller)s
          AND (user_grant.expires_at IS NULL OR user_grant.expires_at > statement_timestamp())
    )
)"""
"""SQL expression that ``parse_permissions`` reads. The query must alias the project table as ``p``."""

_PERMISSIONS_QUERY: Final = (
    f"SELECT {PROJECT_PERMISSIONS_SQL}::text FROM catalog_project p WHERE p.id = %(project)s"  # noqa: S608 -- constants
)


def build_permissions_annotation(user: User) -> RawSQL:
    """Return an annotation for environment querysets with the user's permissions in the project."""
    column = PROJECT_PERMISSIONS_SQL.replace("%(caller)s", "%s")
    sql = (
        f"SELECT {column}::text FROM catalog_project p WHERE p.id = catalog_environment.project_id"  # noqa: S608 -- constants
    )
    return RawSQL(sql, [user.pk] * column.count("%s"), output_field=TextField())  # noqa: S611 -- constants


def get_project_permissions(project: Project, user: User) -> ProjectPermissions:
    """Return the user's permissions on the project and its environments. Runs one query."""
    rows = fetch_rows(_PERMISSIONS_QUERY, {"caller": user.pk, "project": project.pk})
    return parse_permissions(orjson.loads(rows[0][0]) if rows else {}, user)


def parse_permissions(granted: Mapping[str, Any], user: User) -> ProjectPermissions:
    """Build ``ProjectPermissions`` from the result of ``PROJECT_PERMISSIONS_SQL``."""
    on_environments: dict[int, set[str]] = defaultdict(set)
    for environment_id, codename in granted.get("environments", ()):
        on_environments[environment_id].add(codename)
    return ProjectPermissions(
        frozenset(granted.get("project", ())),
        {
            environment_id: frozenset(codenames)
            for environment_id, codenames in on_environments.items()
        },
        is_admin=is_administrator(user),
    )
