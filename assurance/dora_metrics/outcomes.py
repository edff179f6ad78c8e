"""Classify finished deployments. Every DORA metric and its drill-down is derived from these rows.

A deployment fails if it ends as failed or errored, is rolled back, or is fixed by an emergency
change or manually. It counts once, even if several of these apply.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from assurance.change_facts.models import DeploymentFacts
from assurance.dora_metrics.facts import build_facts_sql
from assurance.dora_metrics.scope import ReportScope, build_scope_sql
from common.db.raw_sql import fetch_with_custom_plan

MAX_FIX_CANDIDATES: Final = 20
"""An emergency change is matched against this many earlier deployments of its environment."""

_FACTS_SQL: Final = build_facts_sql(DeploymentFacts)

# A fix belongs to the latest earlier deployment, preferably one of the same artifact. Failed attempts
# at a fix and earlier fixes for the same incident are skipped, so that an incident has one cause.
# A rollback of a successful deployment needs no matching, because it changes that request's state.
_FIXES_SQL: Final = f"""
SELECT DISTINCT ON (cause.id) cause.id AS deployment, d.finished_at, cr.number, cr.incident
FROM {_FACTS_SQL} d
    JOIN releases_changerequest cr ON cr.number = d.number
    JOIN catalog_environment en ON en.id = d.environment_id
    CROSS JOIN LATERAL (
        SELECT * FROM (
            SELECT earlier.id, earlier.state, request.release_id
            FROM deployments_deployment earlier
                JOIN releases_changerequest request ON request.number = earlier.change_request_id
            WHERE earlier.environment_id = d.environment_id AND earlier.id < d.id
                AND (request.kind = 'promotion' OR earlier.state = 'succeeded')
                AND NOT (request.kind = 'emergency' AND cr.incident <> '' AND request.incident = cr.incident)
            ORDER BY earlier.id DESC LIMIT {MAX_FIX_CANDIDATES}
        ) candidate
        ORDER BY EXISTS (
            SELECT FROM releases_releaseitem i
                JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
            WHERE i.release_id IN (candidate.release_id, cr.release_id)
            GROUP BY v.artifact_id HAVING count(DISTINCT i.release_id) = 2
        ) OR candidate.release_id = cr.release_id DESC, candidate.id DESC LIMIT 1
    ) cause
WHERE d.succeeded AND d.finished_at >= %(start)s AND d.kind <> 'promotion'
    AND en.project_id = ANY(%(projects)s::bigint[])
    AND (cr.kind = 'emergency' OR cause.state <> 'succeeded')
ORDER BY cause.id, cr.kind = 'rollback' DESC, d.id DESC
"""  # noqa: S608 -- interpolates only constants

OUTCOMES_SQL: Final = f"""
WITH fixes AS MATERIALIZED ({_FIXES_SQL}), manual_fixes AS (
    SELECT DISTINCT ON (deployment_id) deployment_id, fixed_at, incident
    FROM manual_fixes_manualfix ORDER BY deployment_id, fixed_at
)
SELECT cr.id, cr.finished_at, cr.environment_id, cr.number, en.project_id, cr.release_id, cr.kind,
    cr.has_model, cr.succeeded,
    CASE WHEN cr.outcome = 'succeeded' AND coalesce(fix.finished_at, manual.fixed_at) IS NOT NULL
        THEN 'emergency_fix' ELSE cr.outcome END AS outcome,
    cr.lead, least(coalesce(cr.lasted, date_part('epoch', fix.finished_at - cr.finished_at)),
        date_part('epoch', manual.fixed_at - least(cr.finished_at, manual.fixed_at))) AS restore,
    fix.number AS fixed_by, coalesce(fix.incident, manual.incident) AS incident
FROM {_FACTS_SQL} cr JOIN catalog_environment en ON en.id = cr.environment_id
    LEFT JOIN fixes fix ON fix.deployment = cr.id AND NOT cr.is_rolled_back
    LEFT JOIN manual_fixes manual ON manual.deployment_id = cr.id
WHERE cr.finished_at >= %(start)s AND cr.finished_at < %(end)s AND NOT cr.is_import
    AND {build_scope_sql("cr.number", "cr.finished_at")}
"""  # noqa: S608 -- interpolates only constants
"""One row per deployment that finished in the period, including rollbacks."""

SELECTIONS: Final = {
    "all": "true",
    "successful": "succeeded",
    "failures": "outcome <> 'succeeded'",
    "restored": "restore IS NOT NULL",
}
"""SQL conditions for the deployments behind each metric."""

_SELECTED_SQL: Final = (
    "o.kind <> 'rollback' AND {selection} "
    "AND (%(models)s::boolean IS NULL OR o.has_model = %(models)s)"
)
_IDS_SQL: Final = "SELECT o.id FROM ({outcomes}) o WHERE {selected}"
_LIST_SQL: Final = """
SELECT count(*) OVER (), o.number, o.finished_at, p.slug, p.name, en.name, r.version, o.kind, o.outcome,
    o.lead, o.restore, o.fixed_by, coalesce(o.incident, ''),
    (SELECT report_only FROM releases_changerequest WHERE number = o.number)
FROM ({outcomes}) o
    JOIN catalog_project p ON p.id = o.project_id
    JOIN catalog_environment en ON en.id = o.environment_id
    JOIN releases_release r ON r.id = o.release_id
WHERE {selected}
ORDER BY o.finished_at DESC, o.id DESC LIMIT %(limit)s::bigint OFFSET %(offset)s::bigint
"""


@dataclass(frozen=True)
class DeploymentOutcome:
    """A deployment's contribution to the metrics.

    Attributes:
        outcome: ``succeeded``, ``failed``, ``errored``, ``rolled_back`` or ``emergency_fix``.
        fixed_by: The number of the change request that fixed it.
        incident: The incident that this fix names.
    """

    number: int
    finished_at: datetime
    project: str
    project_name: str
    environment: str
    release: str
    kind: str
    outcome: str
    lead_seconds: float | None
    restore_seconds: float | None
    fixed_by: int | None
    incident: str
    report_only: bool


def list_outcomes(
    scope: ReportScope,
    selection: str = "all",
    *,
    models: bool | None = None,
    limit: int | None = None,
    offset: int = 0,
) -> tuple[int, list[DeploymentOutcome]]:
    """Return the number of matching deployments and a slice of them, newest first. Runs one query.

    Args:
        selection: A key of ``SELECTIONS``.
        models: Whether to list only releases with models (True) or without (False).
    """
    rows = fetch_with_custom_plan(
        _build_sql(_LIST_SQL, selection),
        {**scope.parameters, "models": models, "limit": limit, "offset": offset},
    )
    return (rows[0][0] if rows else 0), [DeploymentOutcome(*row[1:]) for row in rows]


def select_outcome_ids(project_ids: Sequence[int], criteria: Mapping[str, Any]) -> list[int]:
    """Return the IDs of the deployments that ``list_outcomes`` lists for the API's filters."""
    start = criteria.get("since", datetime.min.replace(tzinfo=UTC))
    end = criteria.get("until", datetime.max.replace(tzinfo=UTC))
    scope = ReportScope(list(project_ids), start, end, criteria.get("tier"))
    models = criteria["kind"] == "models" if "kind" in criteria else None
    query = _build_sql(_IDS_SQL, criteria.get("show", "all"))
    return [pk for (pk,) in fetch_with_custom_plan(query, {**scope.parameters, "models": models})]


def _build_sql(template: str, selection: str) -> str:
    selected = _SELECTED_SQL.format(selection=SELECTIONS[selection])
    return template.format(outcomes=OUTCOMES_SQL, selected=selected)
