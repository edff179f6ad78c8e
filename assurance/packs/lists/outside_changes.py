"""The evidence pack lists of changes made outside Gatehouse, and of unwatched periods."""

from typing import Final

from assurance.packs.lists.model_record import ARTIFACT_ID_SQL
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from assurance.rules.outside_changes import (
    BRIEF_GAP_MINUTES,
    REQUESTED_ENVIRONMENTS_SQL,
    build_outside_changes_sql,
    build_unwatched_sql,
)
from deployments.audit_events import DeploymentEvent

_ANY_LATER_TIER: Final = "'infinity'"
"""The released selection of a pack's lists."""

_OUTSIDE_CHANGES: Final = f"""
SELECT finding, project, environment, service, kind, sentence, found_at, state, settled_at,
    (SELECT pseudonym FROM catalog_user WHERE id = settled_by_id) AS settled_by, comment
FROM ({build_outside_changes_sql(_ANY_LATER_TIER)}) outside
WHERE %(numbers)s::bigint[] IS NULL OR artifact_id = {ARTIFACT_ID_SQL} ORDER BY finding
"""

# An open gap ends at the time of the request, so that a rebuild gives the same file.
_UNWATCHED: Final = f"""
SELECT project, environment, since, least(until, %(at)s::timestamptz) AS until, reason, is_brief
FROM ({build_unwatched_sql(_ANY_LATER_TIER)}) gaps
WHERE since < %(at)s::timestamptz AND (%(numbers)s::bigint[] IS NULL
    OR %(model)s::bigint IS NOT NULL AND environment_id IN ({REQUESTED_ENVIRONMENTS_SQL}))
ORDER BY project, environment, since
"""

SOURCE: Final = PopulationSource(
    populations=(
        AuditPopulation(
            name="outside_changes",
            title="Changes made outside Gatehouse, with their resolutions",
            source=("models_registry_finding",),
            sql=_OUTSIDE_CHANGES,
            columns={
                "comment": "How the finding was resolved, or why its risk was accepted",
                "environment": "Affected environment, if any",
                "kind": "Type of finding",
                "sentence": "Description of the change",
                "service": "Affected artifact, workload or model",
                "state": "open, accepted or settled (resolved)",
            },
        ),
        AuditPopulation(
            name="unwatched_periods",
            title="Periods in which such changes could have gone unnoticed",
            source=("catalog_environment", "deployments_snapshot"),
            sql=_UNWATCHED,
            columns={
                "environment": "Environment that was not watched",
                "is_brief": f"Y if it ended within {BRIEF_GAP_MINUTES} minutes and affects no control",
                "reason": "Why the environment was not watched",
                "since": "Start (UTC)",
                "until": "End (UTC), at most the time the pack was requested",
            },
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Findings in environments: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event WHERE type = '{DeploymentEvent.FINDING_OPENED}'
                AND (%(project)s::text IS NULL OR project = %(project)s)""",
            actual="""SELECT count(*) FROM models_registry_finding f
                JOIN catalog_environment en ON en.id = f.environment_id
                JOIN catalog_project p ON p.id = en.project_id
                WHERE f.model_id IS NULL AND (%(project)s::text IS NULL OR p.slug = %(project)s)""",
        ),
    ),
)
