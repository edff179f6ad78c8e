"""Load the project named in a URL with raw SQL. Most API and page requests start with this query."""

from typing import Final

import orjson

from catalog.access.project_permissions import (
    PROJECT_PERMISSIONS_SQL,
    ProjectPermissions,
    parse_permissions,
)
from catalog.models import Project, User
from catalog.models.visibility import (
    build_project_is_visible_sql,
    build_visible_project_ids_sql,
    get_visibility_parameters,
)
from common.db.from_json import build_instance
from common.db.raw_sql import fetch_rows

_FROM_VISIBLE_PROJECT: Final = (
    f"FROM catalog_project p WHERE p.slug = %(slug)s AND {build_project_is_visible_sql('p.id')}"
)
_PROJECT_SQL: Final = f"SELECT to_json(p)::text {_FROM_VISIBLE_PROJECT}"
_ANY_PROJECT_SQL: Final = (
    "(SELECT id FROM catalog_project WHERE %(sees_everything)s LIMIT 1)"  # noqa: S608 -- constants
    f" UNION ALL ({build_visible_project_ids_sql()} LIMIT 1)"
)
_PROJECT_WITH_PERMISSIONS_SQL: Final = (
    f"SELECT to_json(p)::text, {PROJECT_PERMISSIONS_SQL}::text {_FROM_VISIBLE_PROJECT}"
)


def find_visible_project(slug: str, *, caller: User) -> Project | None:
    """Return the project with this slug, or None if the user cannot see it.

    Equivalent to a lookup in ``Project.objects.visible_to(caller)`` for an active user.
    """
    rows = fetch_rows(_PROJECT_SQL, _build_params(slug, caller))
    return build_instance(Project, orjson.loads(rows[0][0])) if rows else None


def find_project_with_permissions(
    slug: str, *, caller: User
) -> tuple[Project, ProjectPermissions] | None:
    """Return the visible project and the user's permissions in it, or None. Runs one query."""
    rows = fetch_rows(_PROJECT_WITH_PERMISSIONS_SQL, _build_params(slug, caller))
    if not rows:
        return None
    [(project, granted)] = rows
    return build_instance(Project, orjson.loads(project)), parse_permissions(
        orjson.loads(granted), caller
    )


def has_visible_project(caller: User) -> bool:
    """Return whether the user can see any project."""
    return bool(fetch_rows(_ANY_PROJECT_SQL, get_visibility_parameters(caller)))


def _build_params(slug: str, caller: User) -> dict[str, object]:
    return {"slug": slug, **get_visibility_parameters(caller)}
