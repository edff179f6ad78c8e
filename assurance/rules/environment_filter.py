"""The SQL conditions that limit lists and checks to an environment or a tier."""

from typing import Final

from catalog.audit_events import CatalogEvent
from catalog.models.project import environment_name_matches_sql

HAS_NAME_SQL: Final = (
    f"(%(environment)s::text IS NULL OR {environment_name_matches_sql('en', '%(environment)s')})"
)
_TIER_EDITS_SQL: Final = f"""audit_event WHERE type = '{CatalogEvent.ENVIRONMENT_CHANGED}'
    AND facts #>> '{{data,changed,tier,0}}'"""


def build_change_in_tier_sql(tier: str) -> str:
    """Return the condition that the change request ``cr`` to the environment ``en`` is in a tier.

    Editing the environment before or after a deployment must not take the change out of its tier.
    OFFSET 0 keeps PostgreSQL from reading every statement into a hash table.
    """
    return f"""(en.tier = {tier} OR EXISTS (SELECT FROM releases_statement recorded
        WHERE recorded.id = cr.statement_id AND recorded.document #>> '{{environment,tier}}' = {tier}
        OFFSET 0))"""


def build_had_tier_sql(tier: str, since: str) -> str:
    """Return the condition that the environment ``en`` has had a tier at any point since a time."""
    return f"""(en.tier = {tier} OR 'environment/' || en.id IN (SELECT stream FROM {_TIER_EDITS_SQL} = {tier})
        AND {since} < (SELECT max(recorded_at) FROM {_TIER_EDITS_SQL} = {tier}
            AND stream = 'environment/' || en.id))"""


def build_in_environment_sql(since: str) -> str:
    """Like ``IN_ENVIRONMENT_SQL``, but editing the tier later does not hide a record of that time."""
    return (
        f"({HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR {build_had_tier_sql('%(tier)s', since)}))"
    )


IN_ENVIRONMENT_SQL: Final = f"({HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR en.tier = %(tier)s))"
"""Matches ``catalog_environment en`` by its current or a former name, and by its current tier."""

FINDING_IN_ENVIRONMENT_SQL: Final = (
    f"({HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR coalesce(en.tier, 'production') = %(tier)s))"
)
"""The same for a model finding. One without an environment may affect production."""

CHANGE_IN_ENVIRONMENT_SQL: Final = (
    f"({HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR {build_change_in_tier_sql('%(tier)s')}))"
)
"""The same for ``releases_changerequest cr``, which also has the tier in its approval statement."""

IS_AUDITED_SQL: Final = (
    "(is_production OR coalesce(%(environment)s::text, %(tier)s::text) IS NOT NULL)"
)
"""For rules that only production must follow, unless the scope names an environment or a tier."""
