"""Reconcile permissions with their audit events.

Access is stored in four places: memberships, role permissions, team members, and the derived
django-guardian rows that permission checks read. All four are compared, so that a change made
outside Gatehouse is detected wherever it was written.
"""

from typing import Final

import orjson

from assurance.reconciliation.compare import JSON_LIST_ITEMS_SQL, ValueCheck
from audit.audit_events import PrivacyEvent
from catalog.audit_events import CatalogEvent
from catalog.grants import ENVIRONMENT_GRANTS, PROJECT_GRANTS, GrantTable
from catalog.roles import BUILT_IN_ROLES

_FORMAT_TIME_SQL: Final = """to_char({} AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"""
_DESCRIBE_MEMBERSHIP_SQL: Final = (
    "role || coalesce(' on ' || places, '') || coalesce(' until ' || expires_at, '')"
)

_MEMBERSHIPS_IN_TABLE: Final = f"""
SELECT whose, string_agg({_DESCRIBE_MEMBERSHIP_SQL}, ', ' ORDER BY
    {_DESCRIBE_MEMBERSHIP_SQL} COLLATE "C") FROM (
    SELECT p.slug || ': ' || coalesce(u.pseudonym, 'team ' || t.slug) AS whose, r.slug AS role,
        (SELECT string_agg(e.name, ' ' ORDER BY e.name COLLATE "C")
            FROM catalog_membership_environments l JOIN catalog_environment e ON e.id = l.environment_id
            WHERE l.membership_id = m.id) AS places,
        {_FORMAT_TIME_SQL.format("m.expires_at")} AS expires_at
    FROM catalog_membership m JOIN catalog_project p ON p.id = m.project_id
        JOIN catalog_role r ON r.id = m.role_id
        LEFT JOIN catalog_user u ON u.id = m.user_id LEFT JOIN catalog_team t ON t.id = m.team_id
    WHERE m.ended_at IS NULL
) AS live GROUP BY whose
"""
# A project's creator gets its first role without a separate event, so the log has no membership ID.
_MEMBERSHIPS_IN_LOG: Final = f"""
WITH said AS (
    SELECT type, project, facts -> 'data' AS data, facts #>> '{{data,membership}}' AS number,
        coalesce(facts #>> '{{data,account}}', 'team ' || (facts #>> '{{data,team}}')) AS who,
        facts #>> '{{data,role}}' AS role
    FROM entries WHERE type IN ('{CatalogEvent.MEMBERSHIP_GRANTED}', '{CatalogEvent.MEMBERSHIP_ENDED}',
        '{CatalogEvent.MEMBERSHIP_EXPIRED}')
), given AS (
    SELECT number, project, who, role, data ->> 'expires_at' AS expires_at,
        (SELECT string_agg(coalesce(e.name, called), ' ' ORDER BY coalesce(e.name, called) COLLATE "C")
            FROM {JSON_LIST_ITEMS_SQL.format("data -> 'environments'")} AS called
            LEFT JOIN catalog_environment e ON called = ANY(e.former_names)
                AND e.project_id = (SELECT id FROM catalog_project WHERE slug = said.project)) AS places
    FROM said WHERE type = '{CatalogEvent.MEMBERSHIP_GRANTED}'
), ended AS (
    SELECT * FROM said WHERE type <> '{CatalogEvent.MEMBERSHIP_GRANTED}'
), live AS (
    SELECT project, who, role, places, expires_at FROM given g
    WHERE NOT EXISTS (SELECT FROM ended e WHERE e.number = g.number)
    UNION ALL
    SELECT project, actor, facts #>> '{{data,first_role}}', NULL, NULL FROM entries c
    WHERE type = '{CatalogEvent.PROJECT_CREATED}' AND facts #>> '{{data,first_role}}' IS NOT NULL
        AND NOT EXISTS (SELECT FROM ended e WHERE e.project = c.project AND e.who = c.actor
            AND e.role = c.facts #>> '{{data,first_role}}'
            AND NOT EXISTS (SELECT FROM given g WHERE g.number = e.number))
)
SELECT project || ': ' || who, string_agg({_DESCRIBE_MEMBERSHIP_SQL}, ', ' ORDER BY
    {_DESCRIBE_MEMBERSHIP_SQL} COLLATE "C")
FROM live GROUP BY 1
"""

_TEAMS_IN_TABLE: Final = """
SELECT t.slug || ': ' || u.pseudonym, 'member' FROM catalog_team_members m
    JOIN catalog_team t ON t.id = m.team_id JOIN catalog_user u ON u.id = m.user_id
"""
_TEAMS_IN_LOG: Final = f"""
SELECT what, 'member' FROM (
    SELECT DISTINCT ON (1)
        (facts #>> '{{object,label}}') || ': ' || (facts #>> '{{data,account}}') AS what, type
    FROM entries
    WHERE type IN ('{CatalogEvent.TEAM_MEMBER_ADDED}', '{CatalogEvent.TEAM_MEMBER_REMOVED}')
    ORDER BY 1, id DESC
) AS newest WHERE type = '{CatalogEvent.TEAM_MEMBER_ADDED}'
"""

_JOIN_PERMISSIONS_SQL: Final = (
    """(SELECT string_agg(verb, ' ' ORDER BY verb COLLATE "C") FROM {} AS verb)"""
)
_ROLES_IN_TABLE: Final = (
    f"SELECT slug, {_JOIN_PERMISSIONS_SQL.format('unnest(permissions)')} FROM catalog_role"
)
_ROLES_IN_LOG: Final = f"""
SELECT slug, {_JOIN_PERMISSIONS_SQL.format(JSON_LIST_ITEMS_SQL.format("verbs"))} FROM (
    SELECT DISTINCT ON (1) facts #>> '{{object,label}}' AS slug,
        coalesce(facts #> '{{data,permissions}}', facts #> '{{data,changed,permissions,1}}') AS verbs
    FROM entries
    WHERE type IN ('{CatalogEvent.ROLE_CREATED}', '{CatalogEvent.ROLE_CHANGED}')
        AND coalesce(facts #> '{{data,permissions}}', facts #> '{{data,changed,permissions}}') IS NOT NULL
    ORDER BY 1, id DESC
) AS newest
UNION ALL SELECT key, {_JOIN_PERMISSIONS_SQL.format("jsonb_array_elements_text(value)")}
    FROM jsonb_each(%(built_in)s::jsonb)
    WHERE NOT EXISTS (
        SELECT FROM entries
        WHERE type IN ('{CatalogEvent.ROLE_CREATED}', '{CatalogEvent.ROLE_CHANGED}')
            AND facts #>> '{{object,label}}' = key
    )
"""

_DEACTIVATED_IN_TABLE: Final = """
SELECT pseudonym, 'deactivated' FROM catalog_user WHERE NOT is_active AND kind <> 'system'
"""
_DEACTIVATED_IN_LOG: Final = f"""
SELECT who, 'deactivated' FROM (
    SELECT DISTINCT ON (1) coalesce(facts #>> '{{data,account_id}}', facts #>> '{{data,subject_id}}',
        facts #>> '{{object,id}}') AS who, type
    FROM entries
    WHERE type IN ('{CatalogEvent.PERSON_DEACTIVATED}', '{CatalogEvent.PERSON_REACTIVATED}',
        '{CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED}', '{PrivacyEvent.ERASED}')
    ORDER BY 1, id DESC
) AS newest WHERE type <> '{CatalogEvent.PERSON_REACTIVATED}'
"""

_GRANTS: Final = """
SELECT u.pseudonym || ' ' || p.codename || ' on ' || {name},
    coalesce('until ' || (g.expires_at AT TIME ZONE 'UTC')::text, 'held')
FROM {source} g JOIN catalog_user u ON u.id = g.user_id
    JOIN auth_permission p ON p.id = g.permission_id JOIN {places}
WHERE u.is_active AND (g.expires_at IS NULL OR g.expires_at > statement_timestamp())
"""
_PROJECT: Final = "catalog_project c ON c.id = g.content_object_id"
_ENVIRONMENT: Final = """catalog_environment e ON e.id = g.content_object_id
    JOIN catalog_project c ON c.id = e.project_id"""


def _build_permission_check(title: str, grants: GrantTable, name: str, places: str) -> ValueCheck:
    """Return a check that compares django-guardian's rows with the memberships."""
    return ValueCheck(
        title,
        in_table=_GRANTS.format(source=grants.table, name=name, places=places),
        in_log=grants.expected_sql + _GRANTS.format(source="wanted", name=name, places=places),
        parameters=grants.parameters,
        by="according to the memberships",
    )


PERMISSION_CHECKS: Final = [
    ValueCheck("Project role assignments", _MEMBERSHIPS_IN_TABLE, _MEMBERSHIPS_IN_LOG),
    ValueCheck("Team members", _TEAMS_IN_TABLE, _TEAMS_IN_LOG),
    ValueCheck(
        "Role permissions",
        _ROLES_IN_TABLE,
        _ROLES_IN_LOG,
        parameters={
            "built_in": orjson.dumps(
                {role.slug: role.permissions for role in BUILT_IN_ROLES}
            ).decode()
        },
        by="in the log or the built-in role definitions",
    ),
    ValueCheck("Deactivated accounts", _DEACTIVATED_IN_TABLE, _DEACTIVATED_IN_LOG),
    _build_permission_check("Project permissions", PROJECT_GRANTS, "c.slug", _PROJECT),
    _build_permission_check(
        "Environment permissions",
        ENVIRONMENT_GRANTS,
        "c.slug || '/' || e.name",
        _ENVIRONMENT,
    ),
]
