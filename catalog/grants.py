"""Derive django-guardian's permission rows from memberships, roles, teams and environments.

A membership that is limited to some environments grants its environment permissions only there. Its
project permissions still apply, because working in an environment requires access to the project.
If several memberships grant the same permission, the latest expiry wins.

Service accounts never get the permissions reserved for humans (docs/adr/0008). Retired environments
have no grants, and archived projects have none that allow adding content.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from django.utils import timezone

from catalog.models import Project, UserKind
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    PERMISSIONS_DISABLED_WHEN_ARCHIVED,
    PROJECT_PERMISSIONS,
    Permission,
)
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.db.prepared_statements import run_prepared_statement
from common.hooks import Hook

ACCESS_REMOVED: Final = Hook[Callable[[list[int]], None]](
    "access removed", setting="ACCESS_REMOVED_HANDLER"
)

HUMAN_ONLY_PERMISSIONS = frozenset(
    {
        Permission.APPROVE_CHANGE,
        Permission.WAIVE_GATE,
        Permission.MANAGE_MEMBERS,
        Permission.MANAGE_SERVICE_ACCOUNTS,
    }
)

_EXPECTED_GRANTS_SQL: Final = """
WITH member_roles AS (
    SELECT m.id AS membership_id, m.project_id, m.expires_at, r.permissions,
           coalesce(m.user_id, tm.user_id) AS user_id
    FROM catalog_membership m
    JOIN catalog_role r ON r.id = m.role_id
    LEFT JOIN catalog_team_members tm ON tm.team_id = m.team_id
    WHERE {condition} AND m.ended_at IS NULL AND (m.expires_at IS NULL OR m.expires_at > {now})
), wanted AS (
    SELECT u.id AS user_id, p.id AS permission_id, target.id AS content_object_id,
           CASE WHEN bool_or(member_roles.expires_at IS NULL) THEN NULL ELSE max(member_roles.expires_at) END
               AS expires_at
    FROM member_roles
    JOIN catalog_user u ON u.id = member_roles.user_id AND u.is_active
    JOIN auth_permission p ON p.codename = ANY(member_roles.permissions) AND p.codename = ANY(%(codenames)s)
    JOIN django_content_type t ON t.id = p.content_type_id
        AND t.app_label = 'catalog' AND t.model = %(model)s
    JOIN {places}
    WHERE u.kind = %(person)s OR p.codename <> ALL(%(only_people)s)
    GROUP BY 1, 2, 3
)
"""
# One query per table inserts new grants, updates changed expiry times and deletes obsolete grants.
# Unchanged rows are not written.
_SYNC_SQL: Final = """
{derived}, written AS (
    INSERT INTO {table} AS grants (user_id, permission_id, content_object_id, expires_at)
    SELECT user_id, permission_id, content_object_id, expires_at FROM wanted
    ON CONFLICT (user_id, permission_id, content_object_id)
        DO UPDATE SET expires_at = EXCLUDED.expires_at
        WHERE grants.expires_at IS DISTINCT FROM EXCLUDED.expires_at
)
DELETE FROM {table} grants
WHERE grants.content_object_id IN ({all_places}) AND NOT EXISTS (
    SELECT FROM wanted w WHERE w.user_id = grants.user_id
       AND w.permission_id = grants.permission_id
       AND w.content_object_id = grants.content_object_id
)
RETURNING 1
"""


@dataclass(frozen=True)
class GrantTable:
    """A django-guardian permission table and the SQL that fills it.

    Attributes:
        table: the table name.
        target_join: SQL that joins a membership to its projects or environments.
        target_ids: SQL that selects all of those IDs for the given projects.
        parameters: the permissions stored in this table, and their restrictions.
    """

    table: str
    target_join: str
    target_ids: str
    parameters: Mapping[str, Any]

    @property
    def expected_sql(self) -> str:
        """SQL that computes the expected grants of all memberships as the CTE ``wanted``.

        Needs ``parameters``.
        """
        return _EXPECTED_GRANTS_SQL.format(
            condition="true", now="statement_timestamp()", places=self.target_join
        )

    @property
    def sync_sql(self) -> str:
        """SQL that updates the table to match the memberships of ``projects`` at the time ``now``."""
        derived = _EXPECTED_GRANTS_SQL.format(
            condition="m.project_id = ANY(%(projects)s)", now="%(now)s", places=self.target_join
        )
        return _SYNC_SQL.format(derived=derived, table=self.table, all_places=self.target_ids)


def _build_parameters(model: str, permissions: Iterable[Permission]) -> dict[str, Any]:
    return {
        "model": model,
        "codenames": [permission.codename for permission in permissions],
        "person": UserKind.PERSON.value,
        "only_people": [permission.codename for permission in HUMAN_ONLY_PERMISSIONS],
        "not_while_archived": [
            permission.codename for permission in PERMISSIONS_DISABLED_WHEN_ARCHIVED
        ],
    }


PROJECT_GRANTS: Final = GrantTable(
    table="catalog_projectuserobjectpermission",
    target_join="""catalog_project target ON target.id = member_roles.project_id
        AND (target.archived_at IS NULL OR p.codename <> ALL(%(not_while_archived)s))""",
    target_ids="SELECT unnest(%(projects)s::bigint[])",
    parameters=_build_parameters("project", PROJECT_PERMISSIONS),
)
ENVIRONMENT_GRANTS: Final = GrantTable(
    table="catalog_environmentuserobjectpermission",
    target_join="""catalog_environment target ON target.project_id = member_roles.project_id
        AND target.retired_at IS NULL AND (
        EXISTS (SELECT FROM catalog_membership_environments limited_to
                WHERE limited_to.membership_id = member_roles.membership_id
                  AND limited_to.environment_id = target.id)
        OR NOT EXISTS (SELECT FROM catalog_membership_environments any_limit
                       WHERE any_limit.membership_id = member_roles.membership_id))""",
    target_ids="SELECT id FROM catalog_environment WHERE project_id = ANY(%(projects)s)",
    parameters=_build_parameters("environment", ENVIRONMENT_PERMISSIONS),
)


def handle_access_removed(project_ids: list[int]) -> None:
    """Notify higher layers, in the current transaction, that a user lost a permission in these projects."""
    ACCESS_REMOVED.load()(project_ids)


def sync_grants(*projects: Project) -> None:
    """Update the grants on these projects and their environments to match the memberships.

    Runs two queries.

    Call this in the action that changed a membership, role, team, account or environment. Lock the
    projects first with ``lock_projects``, or concurrent calls could miss each other's changes.
    """
    params: dict[str, Any] = {
        "projects": [project.pk for project in projects],
        "now": timezone.now(),
    }
    removed = 0
    for grants in (PROJECT_GRANTS, ENVIRONMENT_GRANTS):
        removed += len(run_prepared_statement(grants.sync_sql, {**grants.parameters, **params}))
    if removed:
        handle_access_removed(params["projects"])
    for project in projects:
        # The set of eligible approvers may have changed.
        enqueue_task(REEVALUATE_PROJECT_TASK, project.pk)
