"""Compliance checks on monitoring rules, as they stood at the end of the period."""

from typing import Final

from assurance.rules.check import (
    CHANGE_COLUMNS_SQL,
    IN_PROJECTS_SQL,
    PERIOD_END_SQL,
    PERIOD_START_SQL,
    ControlCheck,
    ControlCheckGroup,
)
from assurance.rules.environment_filter import (
    IN_ENVIRONMENT_SQL,
    IS_PRODUCTION_SQL,
    build_in_environment_sql,
)
from deployments.findings.kinds.monitoring import KIND
from releases.state_history.reader import build_deployed_at_sql

# A model that was deployed before the period still needs monitoring during it.
_MODELS_MONITORED_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, coalesce(rules.is_complete, false) AS holds,
    c.model || ' has no monitoring threshold or no maximum silence in ' || c.environment || '.' AS why,
    1::bigint AS cases
FROM (
    SELECT cr.number, cr.deployed_at AS at, en.id AS environment_id,
        en.name AS environment, a.id AS artifact_id,
        coalesce(nullif(a.registry_name, ''), a.name) AS model
    FROM catalog_artifact a
        JOIN ({build_deployed_at_sql(PERIOD_END_SQL)}) i ON i.artifact_id = a.id
        JOIN releases_changerequest cr ON cr.number = i.change_request_id
        JOIN catalog_environment en ON en.id = cr.environment_id
        LEFT JOIN catalog_project p ON p.id = cr.project_id
    WHERE a.kind = 'model' AND {IS_PRODUCTION_SQL}
        AND (en.retired_at IS NULL OR en.retired_at > {PERIOD_END_SQL})
        AND {IN_PROJECTS_SQL.format("p.slug")} AND {IN_ENVIRONMENT_SQL}
) c LEFT JOIN (
    SELECT environment_id, artifact_id,
        bool_or(metric <> '') AND bool_or(max_silence_hours IS NOT NULL) AS is_complete
    FROM monitoring_monitoringrule
    WHERE created_at < {PERIOD_END_SQL} AND (removed_at IS NULL OR removed_at >= {PERIOD_END_SQL})
    GROUP BY environment_id, artifact_id
) rules USING (environment_id, artifact_id)
"""

_FINDINGS_HANDLED_SQL: Final = f"""
SELECT 'finding' AS about, f.id::text AS id, 'Finding ' || f.id AS label, f.found_at AS at,
    coalesce(f.settled_at < {PERIOD_END_SQL}, false) AS holds, f.sentence AS why, 1::bigint AS cases
FROM models_registry_finding f
    JOIN catalog_environment en ON en.id = f.environment_id
    LEFT JOIN catalog_project p ON p.id = en.project_id
WHERE f.kind = '{KIND.name}' AND f.found_at < {PERIOD_END_SQL}
    AND (f.state <> 'settled' OR f.settled_at >= {PERIOD_START_SQL})
    AND {IN_PROJECTS_SQL.format("p.slug")} AND {build_in_environment_sql("f.found_at")}
"""

SOURCE: Final = ControlCheckGroup(
    checks=(
        ControlCheck(
            name="models-monitored",
            title="Every production model had a monitoring threshold and a maximum silence",
            cases="models in production",
            source=("releases_changerequest", "monitoring_monitoringrule"),
            sql=_MODELS_MONITORED_SQL,
        ),
        ControlCheck(
            name="monitoring-findings-handled",
            title="Every monitoring finding was resolved, or its risk was accepted",
            cases="monitoring findings",
            source=("models_registry_finding",),
            sql=_FINDINGS_HANDLED_SQL,
        ),
    ),
)
