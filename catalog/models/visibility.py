"""The one definition of which projects a user can see, shared by querysets and hand-written SQL.

A superuser sees every project. Any other user sees the projects in which they have an unexpired
``view_project`` permission. An inactive user sees none. Querysets use ``Project.objects.visible_to``.
"""

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from catalog.models import User


def can_view_all_projects(user: "User") -> bool:
    """Return whether the user can see every project without having a role in it."""
    return user.is_superuser and user.is_active


def build_visible_project_ids_sql(
    *, user_id: str = "%(caller)s", now: str = "statement_timestamp()"
) -> str:
    """Return a query for the IDs of the projects that a user can see through a role.

    Both arguments are SQL expressions. The permission ID is read into an array, so it is looked up once.
    """
    return f"""
    SELECT view_grant.content_object_id FROM catalog_projectuserobjectpermission view_grant
    JOIN catalog_user viewer ON viewer.id = view_grant.user_id AND viewer.is_active
    WHERE view_grant.user_id = {user_id}
      AND view_grant.permission_id = ANY(ARRAY(
          SELECT id FROM auth_permission WHERE codename = 'view_project'
      ))
      AND (view_grant.expires_at IS NULL OR view_grant.expires_at > {now})
    """  # noqa: S608 -- composed of constants


def build_project_is_visible_sql(project_id: str) -> str:
    """Return the SQL condition for a visible project column. Needs ``get_visibility_parameters``."""
    has_role = f"{build_visible_project_ids_sql()} AND view_grant.content_object_id = {project_id}"
    return f"(%(sees_everything)s OR EXISTS ({has_role}))"


VISIBLE_PROJECTS_CTE: Final = f"visible (id) AS MATERIALIZED ({build_visible_project_ids_sql()})"
"""For a statement with many checks, which would otherwise plan and start a subquery for each."""
IS_VISIBLE_SQL: Final = "(%(sees_everything)s OR ({column} IN (SELECT id FROM visible)) IS TRUE)"
"""The check that reads that CTE. ``IS TRUE`` keeps it a hash lookup instead of a join."""


def get_visibility_parameters(user: "User") -> dict[str, int | bool]:
    """Return the query parameters that identify the user."""
    return {"sees_everything": can_view_all_projects(user), "caller": user.pk}
