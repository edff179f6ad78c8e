"""The SQL condition that limits lists and checks to one environment."""

from typing import Final

from catalog.models.project import environment_name_matches_sql

IN_ENVIRONMENT_SQL: Final = (
    f"(%(environment)s::text IS NULL OR {environment_name_matches_sql('en', '%(environment)s')})"
)
"""Matches ``catalog_environment en`` by its current or a former name."""
