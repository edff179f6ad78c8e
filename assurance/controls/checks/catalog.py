"""Compliance checks on roles, accounts, tokens and environments."""

from typing import Final

from assurance.rules.check import (
    IN_PERIOD_SQL,
    IN_PROJECTS_SQL,
    IN_USE_SQL,
    PERIOD_END_SQL,
    PERIOD_START_SQL,
    ControlCheck,
    ControlCheckGroup,
)
from assurance.rules.environment_filter import IN_ENVIRONMENT_SQL, IS_PRODUCTION_SQL
from assurance.rules.environment_history import OTHER_CAME_FIRST_SQL
from assurance.rules.second_person import build_second_person_sql

_MAX_TOKEN_DAYS: Final = 366
"""Tokens with a longer lifetime are exceptions."""

_ROLES_SQL: Final = f"""
SELECT m.*, p.slug AS project, r.slug AS role, coalesce(u.pseudonym, 'team ' || t.slug) AS member
FROM catalog_membership m
    JOIN catalog_project p ON p.id = m.project_id
    JOIN catalog_role r ON r.id = m.role_id
    LEFT JOIN catalog_user u ON u.id = m.user_id
    LEFT JOIN catalog_team t ON t.id = m.team_id
WHERE {IN_PROJECTS_SQL.format("p.slug")}
"""

# A project's creator becomes its first administrator without a separate event.
_IS_CREATOR_ROLE_SQL: Final = """
EXISTS (SELECT FROM audit_event e WHERE e.stream = 'project/' || r.project_id
    AND e.type = 'catalog.project_created' AND e.facts #>> '{data,first_role}' IS NOT NULL)
AND r.id = (SELECT min(m.id) FROM catalog_membership m WHERE m.project_id = r.project_id)
"""

_ROLES_RECORDED_SQL: Final = f"""
SELECT 'project' AS about, r.project AS id, r.role || ' of ' || r.member || ' in ' || r.project AS label,
    r.created_at AS at,
    EXISTS (SELECT FROM audit_event e WHERE e.stream = 'project/' || r.project_id
        AND e.type = 'catalog.membership_given' AND e.facts #>> '{{data,membership}}' = r.id::text)
    OR ({_IS_CREATOR_ROLE_SQL}) AS holds,
    'The audit log has no event for this role assignment.' AS why, 1::bigint AS cases
FROM roles r WHERE {IN_PERIOD_SQL.format("r.created_at")}
UNION ALL
SELECT 'project', r.project, r.role || ' of ' || r.member || ' in ' || r.project, r.ended_at,
    EXISTS (SELECT FROM audit_event e WHERE e.stream = 'project/' || r.project_id
        AND e.type IN ('catalog.membership_ended', 'catalog.membership_expired')
        AND e.facts #>> '{{data,membership}}' = r.id::text),
    'The audit log has no event for this role removal.', 1
FROM roles r WHERE r.ended_at IS NOT NULL AND {IN_PERIOD_SQL.format("r.ended_at")}
"""

_ROLE_APPROVED_SQL: Final = build_second_person_sql(
    action="give_membership",
    row_id="r.id",
    legacy_summary="'Grant the role ' || r.role || ' in '",
    project_id="r.project_id",
    user_id="r.created_by_id",
    at="r.created_at",
)

# During setup, a project has no second person yet. The setup ends with the first change request.
_IS_SETUP_ROLE_SQL: Final = """
EXISTS (SELECT FROM catalog_project p
    WHERE p.id = r.project_id AND p.created_by_id = r.user_id AND r.created_by_id = r.user_id
        AND NOT EXISTS (SELECT FROM releases_changerequest cr
            WHERE cr.project_id = p.id AND cr.requested_at < r.created_at))
"""

_SELF_ASSIGNED_SQL: Final = f"""
SELECT 'project' AS about, r.project AS id, r.role || ' of ' || r.member || ' in ' || r.project AS label,
    r.created_at AS at,
    r.user_id IS DISTINCT FROM r.created_by_id OR {_ROLE_APPROVED_SQL} AS holds,
    'The user assigned this role to themselves.' AS why, 1::bigint AS cases
FROM roles r WHERE {IN_PERIOD_SQL.format("r.created_at")} AND NOT ({_IS_CREATOR_ROLE_SQL})
    AND NOT {_IS_SETUP_ROLE_SQL}
"""

_DEACTIVATED_ACCOUNTS_SQL: Final = f"""
SELECT 'account' AS about, u.pseudonym AS id, u.pseudonym AS label, NULL::timestamptz AS at,
    NOT EXISTS (SELECT FROM catalog_projectuserobjectpermission g
            JOIN catalog_project p ON p.id = g.content_object_id
            WHERE g.user_id = u.id AND {IN_PROJECTS_SQL.format("p.slug")})
        AND NOT EXISTS (SELECT FROM catalog_environmentuserobjectpermission g
            JOIN catalog_environment en ON en.id = g.content_object_id
            JOIN catalog_project p ON p.id = en.project_id
            WHERE g.user_id = u.id AND {IN_PROJECTS_SQL.format("p.slug")}) AS holds,
    'The account is deactivated but still has permissions.' AS why, 1::bigint AS cases
FROM catalog_user u
WHERE NOT u.is_active AND u.kind <> 'system' AND EXISTS (SELECT FROM roles r
    LEFT JOIN catalog_team_members tm ON tm.team_id = r.team_id
    WHERE coalesce(r.user_id, tm.user_id) = u.id)
"""

_EXPIRED_ROLES_SQL: Final = f"""
SELECT 'project' AS about, r.project AS id, r.role || ' of ' || r.member || ' in ' || r.project AS label,
    r.expires_at AS at,
    r.ended_at IS NOT NULL OR r.expires_at > clock_timestamp() - interval '1 day' AS holds,
    'The role expired, but its removal was never recorded.' AS why, 1::bigint AS cases
FROM roles r WHERE r.expires_at <= clock_timestamp() AND {IN_PERIOD_SQL.format("r.expires_at")}
"""

_SERVICE_ACCOUNTS_SQL: Final = f"""
SELECT 'project' AS about, p.slug AS id, u.username AS label, s.created_at AS at,
    NOT EXISTS (SELECT FROM catalog_environmentuserobjectpermission g
        JOIN auth_permission verb ON verb.id = g.permission_id
        WHERE g.user_id = u.id AND verb.codename = 'approve_change') AS holds,
    'The service account can approve changes.' AS why, 1::bigint AS cases
FROM catalog_serviceaccount s
    JOIN catalog_user u ON u.id = s.user_id
    JOIN catalog_project p ON p.id = s.project_id
WHERE u.is_active AND s.created_at < {PERIOD_END_SQL} AND {IN_PROJECTS_SQL.format("p.slug")}
"""

_TOKEN_LIFETIME_SQL: Final = f"""
SELECT 'account' AS about, u.pseudonym AS id, 'Token ' || t.prefix || '…' AS label, t.created_at AS at,
    t.expires_at <= t.created_at + interval '{_MAX_TOKEN_DAYS} days' AS holds,
    'The token is valid for more than a year.' AS why, 1::bigint AS cases
FROM catalog_apitoken t
    JOIN catalog_user u ON u.id = t.user_id
WHERE t.created_at < {PERIOD_END_SQL} AND least(t.revoked_at, t.expires_at) >= {PERIOD_START_SQL}
    AND EXISTS (SELECT FROM roles r LEFT JOIN catalog_team_members tm ON tm.team_id = r.team_id
        WHERE coalesce(r.user_id, tm.user_id) = u.id)
"""

_PRODUCTION_SEPARATE_SQL: Final = f"""
SELECT 'environment' AS about, p.slug || '/' || en.name AS id, p.slug || '/' || en.name AS label,
    en.created_at AS at,
    nullif(EXISTS (SELECT FROM catalog_environment other WHERE other.project_id = en.project_id
        AND NOT (SELECT {IS_PRODUCTION_SQL} FROM catalog_environment en WHERE en.id = other.id)
        AND {OTHER_CAME_FIRST_SQL}
        AND other.created_at < {PERIOD_END_SQL}
        AND coalesce(other.retired_at, 'infinity') >= {PERIOD_END_SQL})
        OR EXISTS (SELECT FROM releases_changerequest cr
                JOIN releases_changerecord rec ON rec.change_request_id = cr.number
            WHERE cr.environment_id = en.id AND {IN_PERIOD_SQL.format("cr.deployed_at")}
                AND rec.was_deployed_earlier IS NOT NULL OFFSET 0), false) AS holds,
    'Gatehouse knows no environment in which releases are tested before this one.' AS why,
    1::bigint AS cases
FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id
WHERE {IS_PRODUCTION_SQL} AND {IN_USE_SQL} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {IN_ENVIRONMENT_SQL}
"""

SOURCE: Final = ControlCheckGroup(
    shared={"roles": _ROLES_SQL},
    checks=(
        ControlCheck(
            name="roles-recorded",
            title="Every role assignment and removal is in the audit log with its actor",
            cases="role assignments and removals",
            source=("catalog_membership", "audit_event"),
            sql=_ROLES_RECORDED_SQL,
            needs=("roles",),
        ),
        ControlCheck(
            name="roles-given-by-others",
            title="No user assigned a role to themselves",
            cases="role assignments",
            source=("catalog_membership",),
            sql=_SELF_ASSIGNED_SQL,
            needs=("roles",),
        ),
        ControlCheck(
            name="leavers-hold-nothing",
            title="Deactivated accounts have no permissions",
            cases="deactivated accounts",
            source=("catalog_user", "catalog_membership"),
            sql=_DEACTIVATED_ACCOUNTS_SQL,
            needs=("roles",),
        ),
        ControlCheck(
            name="limited-roles-ended",
            title="Temporary roles ended when they expired",
            cases="expired roles",
            source=("catalog_membership",),
            sql=_EXPIRED_ROLES_SQL,
            needs=("roles",),
        ),
        ControlCheck(
            name="machines-sign-nothing",
            title="No service account can approve changes",
            cases="service accounts",
            source=("catalog_serviceaccount", "catalog_environmentuserobjectpermission"),
            sql=_SERVICE_ACCOUNTS_SQL,
        ),
        ControlCheck(
            name="tokens-run-out",
            title="API tokens expire within a year",
            cases="tokens",
            source=("catalog_apitoken",),
            sql=_TOKEN_LIFETIME_SQL,
            needs=("roles",),
        ),
        ControlCheck(
            name="production-apart",
            title="Production follows another environment in the promotion order",
            cases="production environments",
            source=("catalog_environment",),
            sql=_PRODUCTION_SEPARATE_SQL,
        ),
    ),
)
