"""The evidence pack list of model registry changes made outside Gatehouse."""

from typing import Final

from assurance.packs.lists.log import SEALED_INDEX_SQL
from assurance.packs.lists.model_record import ARTIFACT_ID_SQL
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from assurance.rules.environment_filter import build_in_scope_sql
from assurance.rules.model_findings import MODEL_FINDINGS_SQL
from deployments.audit_events import DeploymentEvent

_IN_PROJECT: Final = "(%(project)s::text IS NULL OR {} = %(project)s)"

_FINDINGS: Final = f"""
SELECT f.id AS finding, p.slug AS project, m.name AS model, v.number AS model_version,
    CASE WHEN e.facts #>> '{{data,environment}}' = ANY(en.former_names)
        THEN e.facts #>> '{{data,environment}}' ELSE en.name END AS environment,
    f.kind, f.sentence, f.state, f.found_at, f.settled_at,
    u.pseudonym AS settled_by, e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index, f.severity
FROM {MODEL_FINDINGS_SQL} f
    JOIN models_registry_registeredmodel m ON m.id = f.registered_model_id
    JOIN models_registry_registry r ON r.id = m.registry_id
    JOIN catalog_project p ON p.id = r.project_id
    LEFT JOIN models_registry_modelversion v ON v.id = coalesce(f.version_id, (
        SELECT id FROM models_registry_modelversion
        WHERE f.model_id IS NULL AND model_id = m.id AND number::text = f.facts ->> 'value'))
    LEFT JOIN catalog_environment en ON en.id = f.environment_id
    LEFT JOIN catalog_user u ON u.id = f.settled_by_id
    LEFT JOIN audit_event e ON e.stream = coalesce('model/' || f.model_id, 'environment/' || en.id)
        AND e.type IN ('models_registry.found', '{DeploymentEvent.FINDING_OPENED}')
        AND e.facts #>> '{{data,finding}}' = f.id::text
    LEFT JOIN audit_leaf l ON l.event_id = e.id
WHERE {_IN_PROJECT.format("p.slug")}
    AND {build_in_scope_sql("coalesce(en.tier, 'production')")}
    AND (%(model)s::bigint IS NULL OR m.artifact_id = {ARTIFACT_ID_SQL})
    AND f.found_at < coalesce(%(until)s::timestamptz, 'infinity')
    AND coalesce(f.settled_at, 'infinity') >= coalesce(%(since)s::timestamptz, '-infinity')
ORDER BY f.id
"""

SOURCE: Final = PopulationSource(
    columns={
        "finding": "ID of the finding",
        "found_at": "Time the finding was detected (UTC)",
        "model": "Name of the model in its registry",
        "model_version": "Model version; empty if the finding concerns the whole model",
        "settled_at": "Time the finding was resolved (UTC); empty while it is open",
        "settled_by": "Pseudonym of the user who resolved the finding",
    },
    populations=(
        AuditPopulation(
            name="model_findings",
            title="Model registry changes made outside Gatehouse",
            source=("models_registry_finding", "audit_event", "audit_leaf"),
            sql=_FINDINGS,
            columns={
                "environment": "Affected environment, if any",
                "kind": "Type of finding",
                "sentence": "Description of the finding",
                "severity": "critical, high, medium or low",
            },
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Model findings: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'models_registry.found' AND {_IN_PROJECT.format("project")}""",
            actual=f"""SELECT count(*) FROM models_registry_finding f
                JOIN models_registry_registeredmodel m ON m.id = f.model_id
                JOIN models_registry_registry r ON r.id = m.registry_id
                JOIN catalog_project p ON p.id = r.project_id WHERE {_IN_PROJECT.format("p.slug")}""",
        ),
    ),
)
