"""Find the audit streams that belong to an environment."""

from typing import Final

from django.db.models.expressions import RawSQL

from catalog.models.project import environment_name_matches_sql

_OF_ENVIRONMENT: Final = f"""
WITH place AS (
    SELECT e.id FROM catalog_environment e JOIN catalog_project p ON p.id = e.project_id
    WHERE {environment_name_matches_sql("e", "%s")} AND p.slug = coalesce(%s, p.slug)
)
SELECT 'environment/' || id FROM place
UNION ALL
SELECT 'change-request/' || c.number FROM releases_changerequest c JOIN place ON place.id = c.environment_id
"""  # noqa: S608 -- constants


def select_environment_streams(name: str, project: str | None) -> RawSQL:
    """Return a subquery for the streams of the named environment, in one project or in all."""
    return RawSQL(_OF_ENVIRONMENT, [name, project])  # noqa: S611 -- parameters
