"""``find_reviewers`` for one user and all pending changes, as part of the inbox's single query.

It never authorizes anything. Tests compare it with ``find_reviewers``.
"""

from typing import Final

from catalog.permissions import PROJECT_PERMISSIONS, GlobalPermission, Permission

_CODENAME: Final = "split_part(change.permission, '.', 2)"
_IS_PROJECT_PERMISSION: Final = (
    f"change.permission = ANY('{{{','.join(sorted(PROJECT_PERMISSIONS))}}}')"
)


def _has_grants(model: str, codename: str, ids: str) -> str:
    """Return the condition that ``person`` has the permission on all of the objects."""
    return f"""{ids} <@ ARRAY(
        SELECT content_object_id FROM catalog_{model}userobjectpermission
        WHERE user_id = person.id AND content_object_id = ANY({ids})
          AND permission_id = ANY(ARRAY(SELECT id FROM auth_permission WHERE codename = {codename}))
          AND (expires_at IS NULL OR expires_at > statement_timestamp())
    )"""  # noqa: S608 -- composed of constants


def _with_principals(ids: str) -> str:
    """Return an array of the users and of everyone they are a delegate for, at any depth."""
    return f"""ARRAY(
        WITH RECURSIVE reached(id) AS (
            SELECT unnest({ids})
            UNION
            SELECT absence.person_id FROM reached
            JOIN catalog_deputy delegate ON delegate.person_id = reached.id
            JOIN catalog_absence absence ON absence.id = delegate.absence_id
            WHERE absence.ended_at IS NULL AND absence.ends_at > statement_timestamp()
        ) SELECT id FROM reached
    )"""  # noqa: S608 -- composed of constants


# One row for each approval that the change needs.
_GROUPS: Final = f"""
    SELECT array_agg(environment.id) AS environments,
           array_agg(coalesce(change.project_id, environment.project_id)) AS projects
    FROM (SELECT) AS at_least_one
    LEFT JOIN catalog_configchange_environments affected ON affected.configchange_id = change.id
    LEFT JOIN catalog_environment environment ON environment.id = affected.environment_id
    GROUP BY CASE WHEN change.project_id IS NULL AND change.permission = '{Permission.MANAGE_PROJECT}'
                  THEN environment.project_id END
"""  # noqa: S608 -- composed of constants

_HAS_GLOBAL_PERMISSION: Final = f"""{_CODENAME} = ANY(ARRAY(
    SELECT codename FROM auth_permission WHERE id = ANY(ARRAY(
        SELECT permission_id FROM catalog_user_user_permissions WHERE user_id = person.id
        UNION ALL
        SELECT permission_id FROM auth_group_permissions JOIN catalog_user_groups USING (group_id)
        WHERE user_id = person.id
    ))
))"""  # noqa: S608 -- composed of constants

_IS_QUALIFIED: Final = f"""(
    person.is_superuser
    OR CASE WHEN {_IS_PROJECT_PERMISSION} THEN {_has_grants("project", _CODENAME, "needed.projects")}
            WHEN change.permission = '{Permission.APPROVE_CHANGE}'
                THEN {_has_grants("environment", _CODENAME, "needed.environments")}
            ELSE {_HAS_GLOBAL_PERMISSION} END
    OR change.permission <> '{GlobalPermission.EDIT_POLICIES}'
       AND {_has_grants("environment", "'activate_policy'", "needed.environments")}
)"""

REVIEWABLE_CHANGES_SQL: Final = f"""
    SELECT change.* FROM catalog_configchange change
    WHERE change.state = 'pending' AND (
        %(caller)s = ANY(change.consenting_ids) OR %(caller)s <> ALL(change.subject_ids) AND (
        SELECT bool_or(is_member AND NOT is_approved) OR bool_or(is_member) AND bool_and(is_approved)
        FROM ({_GROUPS}) AS needed, LATERAL (
            SELECT count(*) FILTER (WHERE person.id = %(caller)s) > 0 AS is_member,
                   count(*) FILTER (WHERE person.id = ANY(change.approver_ids)) > 0 AS is_approved
            FROM catalog_user person
            WHERE person.id = ANY(change.approver_ids || %(caller)s::bigint)
              AND person.is_active AND {_IS_QUALIFIED}
              AND NOT {_with_principals("ARRAY[person.id]")}
                   && {_with_principals("change.author_ids || change.proposed_by_id")}
        ) AS members
    ))
"""  # noqa: S608 -- composed of constants
"""Selects the changes that ``%(caller)s`` can approve. The caller also checks the project's visibility."""
