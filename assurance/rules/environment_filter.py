"""The SQL conditions that limit lists and checks to an environment or a tier."""

from typing import Final

from assurance.rules.check import PERIOD_END_SQL
from catalog.audit_events import CatalogEvent
from catalog.models.project import environment_name_matches_sql

HAS_NAME_SQL: Final = (
    f"(%(environment)s::text IS NULL OR {environment_name_matches_sql('en', '%(environment)s')})"
)
TIER_EDITS_SQL: Final = f"""(SELECT id, stream, recorded_at AS edited_at,
        facts #>> '{{data,changed,tier,0}}' AS old_tier, facts #>> '{{data,changed,tier,1}}' AS new_tier
    FROM audit_event WHERE type = '{CatalogEvent.ENVIRONMENT_CHANGED}'
        AND facts #> '{{data,changed,tier}}' IS NOT NULL) edit"""
_WAS_EDITED_SQL: Final = f"'environment/' || en.id IN (SELECT stream FROM {TIER_EDITS_SQL})"
"""PostgreSQL hashes this once, which saves a lookup for most rows."""


def build_tier_at_sql(at: str) -> str:
    """Return the tier that the environment ``en`` had at a time."""
    return f"""coalesce(CASE WHEN {_WAS_EDITED_SQL} THEN (SELECT old_tier FROM {TIER_EDITS_SQL}
        WHERE edit.stream = 'environment/' || en.id AND edited_at > {at}
        ORDER BY edit.id LIMIT 1) END, en.tier)"""


def _build_equals_sql(expression: str, tier: str) -> str:
    """PostgreSQL would expect a plain comparison to match one row in 200, and choose nested loops."""
    return f"CASE {expression} WHEN {tier} THEN true ELSE false END"


def build_had_tier_sql(tier: str, since: str, until: str) -> str:
    """Return the condition that the environment ``en`` had a tier at any point between two times."""
    return f"""({_build_equals_sql(build_tier_at_sql(since), tier)} OR {_WAS_EDITED_SQL} AND EXISTS (
        SELECT FROM {TIER_EDITS_SQL} WHERE edit.stream = 'environment/' || en.id AND new_tier = {tier}
            AND edited_at > {since} AND edited_at < {until}))"""


def build_request_had_tier_sql(tier: str, number: str, at: str) -> str:
    """Return the condition that a request to ``en`` is recorded with a tier, or else had it at that time."""
    recorded = f"(SELECT tier FROM releases_changerecord WHERE change_request_id = {number})"
    return f"""((en.tier = {tier} OR {_WAS_EDITED_SQL})
        AND (NOT {_WAS_EDITED_SQL} OR coalesce({recorded}, {build_tier_at_sql(at)}) = {tier}))"""


def build_in_scope_sql(tier: str) -> str:
    """Return the condition on the current or a former name of ``en``, and on a record's tier."""
    return f"({HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR {_build_equals_sql(tier, '%(tier)s')}))"


def build_in_environment_sql(at: str) -> str:
    """The same, for a record that has the environment's tier at its time."""
    return build_in_scope_sql(build_tier_at_sql(at))


IS_PRODUCTION_SQL: Final = _build_equals_sql(build_tier_at_sql(PERIOD_END_SQL), "'production'")
IN_ENVIRONMENT_SQL: Final = build_in_environment_sql(PERIOD_END_SQL)
"""Both are for the state at the end of the period."""
STATED_TIER_SQL: Final = """coalesce(
    (SELECT document #>> '{environment,tier}' FROM releases_statement WHERE id = cr.statement_id), en.tier)"""
"""The tier of the change request ``cr`` at its last evaluation."""
REQUEST_TIER_SQL: Final = f"""coalesce(
    (SELECT tier FROM releases_changerecord WHERE change_request_id = cr.number), {STATED_TIER_SQL})"""
CHANGE_IN_ENVIRONMENT_SQL: Final = build_in_scope_sql(REQUEST_TIER_SQL)
IS_AUDITED_SQL: Final = (
    "(is_production OR coalesce(%(environment)s::text, %(tier)s::text) IS NOT NULL)"
)
"""For rules that only production must follow, unless the scope names an environment or a tier."""
