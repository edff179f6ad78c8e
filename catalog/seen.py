"""Load the project named in a URL with raw SQL. Most API and page requests start with this query."""

from typing import Final

import orjson

from catalog.from_json import made
from catalog.models import Project, User
from catalog.project_permissions import PERMISSIONS_IN_PROJECT, ProjectPermissions, permissions_of
from catalog.statement import rows_of
from catalog.visibility import project_is_visible_sql, visibility_parameters

_VISIBLE: Final = (
    f"FROM catalog_project p WHERE p.slug = %(slug)s AND {project_is_visible_sql('p.id')}"
)
_PROJECT: Final = f"SELECT to_json(p)::text {_VISIBLE}"
_WITH_HELD: Final = f"SELECT to_json(p)::text, {PERMISSIONS_IN_PROJECT}::text {_VISIBLE}"


def visible_project(slug: str, *, caller: User) -> Project | None:
    """Return the project with this slug, or None if the user cannot see it.

    Equivalent to a lookup in ``Project.objects.visible_to(caller)`` for an active user.
    """
    rows = rows_of(_PROJECT, _named(slug, caller))
    return made(Project, orjson.loads(rows[0][0])) if rows else None


def project_with_permissions(
    slug: str, *, caller: User
) -> tuple[Project, ProjectPermissions] | None:
    """Return the visible project and the user's permissions in it, or None. Runs one query."""
    rows = rows_of(_WITH_HELD, _named(slug, caller))
    if not rows:
        return None
    [(project, granted)] = rows
    return made(Project, orjson.loads(project)), permissions_of(orjson.loads(granted), caller)


def _named(slug: str, caller: User) -> dict[str, object]:
    return {"slug": slug, **visibility_parameters(caller)}
