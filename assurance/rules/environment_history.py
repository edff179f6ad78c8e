"""SQL for an environment's mode and place in the promotion order at the end of the period."""

from typing import Final

from assurance.rules.check import PERIOD_END_SQL
from catalog.audit_events import CatalogEvent

WAS_REPORT_ONLY_SQL: Final = f"""coalesce((
    SELECT e.type = '{CatalogEvent.REPORT_ONLY_DISABLED}' FROM audit_event e
    WHERE %(until)s::timestamptz IS NOT NULL AND e.stream = 'environment/' || en.id
        AND e.type IN ('{CatalogEvent.REPORT_ONLY_ENABLED}', '{CatalogEvent.REPORT_ONLY_DISABLED}')
        AND e.recorded_at >= {PERIOD_END_SQL}
    ORDER BY e.id LIMIT 1), en.report_only)"""
"""Whether the environment ``en`` was report-only."""

_MOVES_SQL: Final = f"""catalog_environment moved
    JOIN audit_event e ON e.stream = 'environment/' || moved.id
    WHERE moved.project_id = en.project_id AND e.type = '{CatalogEvent.ENVIRONMENT_CHANGED}'
        AND e.facts #> '{{data,changed,position}}' IS NOT NULL"""


def _build_rank_sql(alias: str) -> str:
    """The event ``e`` of a move lists the names in their new order."""
    return f"""(SELECT min(step.rank)
        FROM jsonb_array_elements_text(e.facts #> '{{data,path}}') WITH ORDINALITY step (name, rank)
        WHERE step.name = {alias}.name OR step.name = ANY({alias}.former_names))"""


def _build_first_position_sql(alias: str) -> str:
    return f"""coalesce((SELECT (facts #>> '{{data,position}}')::int FROM audit_event
        WHERE stream = 'environment/' || {alias}.id AND type = '{CatalogEvent.ENVIRONMENT_CREATED}'
        LIMIT 1), {alias}.position)"""


OTHER_CAME_FIRST_SQL: Final = f"""CASE
    WHEN %(until)s::timestamptz IS NULL
        OR NOT EXISTS (SELECT FROM {_MOVES_SQL} AND e.recorded_at >= {PERIOD_END_SQL})
        THEN other.position < en.position
    ELSE coalesce((
        SELECT {_build_rank_sql("other")} < {_build_rank_sql("en")}
        FROM {_MOVES_SQL} AND e.recorded_at < {PERIOD_END_SQL} ORDER BY e.id DESC LIMIT 1
    ), {_build_first_position_sql("other")} < {_build_first_position_sql("en")}) END"""
"""Whether the environment ``other`` came before ``en``."""
