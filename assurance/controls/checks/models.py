"""Compliance checks on models. They count what a gate could read when the deployment started."""

from typing import Final

from assurance.rules import change_records
from assurance.rules.check import (
    CHANGE_COLUMNS_SQL,
    IN_PROJECTS_SQL,
    PERIOD_END_SQL,
    ControlCheck,
    ControlCheckGroup,
)
from assurance.rules.environment_filter import (
    build_in_scope_sql,
    build_tier_at_sql,
)
from assurance.rules.model_findings import MODEL_FINDINGS_SQL
from assurance.rules.model_reviews import build_corrected_on_sql, build_model_review_sql
from catalog.models import UserKind
from deployments.findings.leftovers import LEFT_BY
from models_registry.models.finding import PRODUCTION_STAGE, FindingKind
from releases.models.evidence import build_labels_sql
from releases.models.validation import ValidationState


def build_has_registry_metrics_sql(version_id: str, at: str) -> str:
    """Return the condition that ``ModelVersion.get_metrics_at`` has a value."""
    return f"""EXISTS (SELECT FROM models_registry_modelversion imported
    WHERE imported.artifact_version_id = {version_id} AND coalesce((
        SELECT metrics FROM models_registry_earliermetrics
        WHERE version_id = imported.id AND replaced_at > {at} ORDER BY id LIMIT 1
    ), imported.metrics) @? '$[*].value ? (@.type() == "number")')"""


_MODELS_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, c.number, c.kind, c.release_id, v.artifact_id, v.id AS version_id,
    i.source_id,
    coalesce(nullif(a.registry_name, ''), a.name) || ' ' || v.version AS model
FROM changes c
    JOIN releases_releaseitem i ON i.release_id = c.release_id
    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    JOIN catalog_artifact a ON a.id = v.artifact_id
WHERE a.kind = 'model' AND c.is_production
"""

_REVIEWS_SQL: Final = f"""
SELECT m.*, entry ->> 'validation' AS state, entry -> 'is_card_reviewed' = 'true' AS is_card_reviewed,
    {build_corrected_on_sql("m.number", "m.version_id", "entry -> 'validators'")} AS validation_corrected_on,
    {build_corrected_on_sql("m.number", "m.version_id", "entry -> 'card_reviewers'")} AS card_corrected_on
FROM models m, LATERAL {build_model_review_sql("m.number", "m.version_id", "m.at")} recorded
"""

# A policy can require validation as a gate or as an approval rule. No approval overrules a rejection.
_MODEL_VALIDATED_SQL: Final = f"""
SELECT m.about, m.id, m.label, m.at,
    state = '{ValidationState.CURRENT}' AND validation_corrected_on IS NULL
        OR state <> '{ValidationState.REJECTED}'
            AND m.number IN (SELECT number FROM standing WHERE 'validator' = ANY(roles)) AS holds,
    CASE state
        WHEN '{ValidationState.REJECTED}' THEN 'A validator had rejected ' || m.model || '.'
        WHEN '{ValidationState.EXPIRED}' THEN 'The validation of ' || m.model || ' had expired.'
        WHEN '{ValidationState.MISSING}' THEN 'No validator approved ' || m.model || '.'
        ELSE concat('Corrected on ' || validation_corrected_on || ': ',
            'The validator of ', m.model, ' was not independent.')
    END AS why, 1::bigint AS cases
FROM model_reviews m
"""

_MODEL_METRICS_SQL: Final = f"""
SELECT m.about, m.id, m.label, m.at,
    {build_has_registry_metrics_sql("m.version_id", "m.at")}
    OR EXISTS (SELECT FROM releases_evidence e
        WHERE e.artifact_version_id = ANY ({build_labels_sql("m.version_id")})
            AND e.kind IN ('metrics', 'fairness') AND e.outcome IN ('pass', 'fail') AND e.added_at <= m.at
            AND (e.is_monitoring IS NOT TRUE OR e.reclassified_at > m.at)
            AND (m.kind = 'rollback' OR coalesce(e.valid_until > m.at, true))
            AND NOT EXISTS (SELECT FROM releases_evidence WHERE id = e.replaced_by_id AND added_at <= m.at)
    ) AS holds,
    m.model || ' was deployed without evaluation metrics.' AS why, 1::bigint AS cases
FROM models m
"""

# Gatehouse resolves the finding itself once the gates pass. A person's resolution does not make them pass.
_METRICS_CONFIRMED_SQL: Final = f"""
SELECT m.about, m.id, m.label, m.at, f.sentence IS NULL AS holds, coalesce(f.sentence, '') AS why,
    1::bigint AS cases
FROM models m LEFT JOIN LATERAL (
    SELECT f.sentence FROM models_registry_finding f
        JOIN models_registry_modelversion v ON v.id = f.version_id
        LEFT JOIN catalog_user u ON u.id = f.settled_by_id
    WHERE v.artifact_version_id = m.version_id AND f.kind = '{FindingKind.FAILS_GATES}'
        AND f.facts -> 'change_request' = to_jsonb(m.number) AND u.kind IS DISTINCT FROM '{UserKind.SYSTEM}'
    ORDER BY f.id DESC LIMIT 1) f ON true
"""

_MODEL_CARD_SQL: Final = """
SELECT m.about, m.id, m.label, m.at, is_card_reviewed AND card_corrected_on IS NULL AS holds,
    coalesce(
        'Corrected on ' || card_corrected_on || ': The card reviewer of ' || m.model
            || ' was not independent.',
        m.model || ' was deployed without a reviewed model card.') AS why,
    1::bigint AS cases
FROM model_reviews m
"""

# A purpose has no history, so this reads the records as they are now.
_INVENTORY_SQL: Final = f"""
SELECT 'inventory-model' AS about, m.id::text AS id, m.name AS label, m.created_at AS at,
    gaps = '' AS holds, m.name || ' has ' || gaps || ' in the inventory.' AS why, 1::bigint AS cases
FROM model_inventory_inventorymodel m
    JOIN catalog_project p ON p.id = m.project_id
    LEFT JOIN catalog_user u ON u.id = m.owner_id
    LEFT JOIN models_registry_registeredmodel r ON r.artifact_id = m.artifact_id,
    concat_ws(' and ', CASE WHEN u.id IS NULL THEN 'no owner' WHEN NOT u.is_active THEN 'no active owner' END,
        CASE WHEN concat(m.purpose, r.description) = '' AND NOT EXISTS (
            SELECT FROM releases_modelcard c JOIN catalog_artifactversion v ON v.id = c.artifact_version_id
            WHERE v.artifact_id = m.artifact_id AND c.is_complete) THEN 'no purpose' END) gaps
WHERE m.merged_into_id IS NULL AND m.created_at < {PERIOD_END_SQL} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND (m.artifact_id IN (SELECT artifact_id FROM models)
        OR %(environment)s::text IS NULL AND m.lifecycle IN ('active', 'deprecated')
            AND p.archived_at IS NULL)
"""

_FINDING_TIER_SQL: Final = build_tier_at_sql("f.found_at")

# Resolving a finding does not undo the time during which clients loaded an unapproved version.
_CHANGED_OUTSIDE_SQL: Final = f"""
SELECT about, id, label, at,
    (SELECT true FROM models_registry_registeredmodel r WHERE r.artifact_id = m.artifact_id LIMIT 1) AS holds,
    model || ' is in no connected registry, so changes made there cannot be detected.' AS why,
    1::bigint AS cases
FROM models m
UNION ALL
SELECT 'model', m.id::text, m.name, f.found_at, false, f.sentence, 1
FROM {MODEL_FINDINGS_SQL} f
    JOIN models_registry_registeredmodel m ON m.id = f.registered_model_id
    LEFT JOIN catalog_environment en ON en.id = f.environment_id
    LEFT JOIN catalog_project p ON p.id = f.project_id
WHERE CASE f.kind
        WHEN 'stage_changed'
            THEN f.facts ->> 'after' = '{PRODUCTION_STAGE}'
                AND {_FINDING_TIER_SQL} IS DISTINCT FROM 'production'
        WHEN 'not_running' THEN f.facts ->> 'value' = ''
        ELSE f.model_id IS NULL OR starts_with(f.kind, 'alias_') AND en.id IS NOT NULL
    END
    AND NOT f.facts ? '{LEFT_BY}'
    AND f.found_at < {PERIOD_END_SQL}
    AND (f.state <> 'settled' OR f.settled_at >= coalesce(%(since)s::timestamptz, '-infinity'))
    AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_scope_sql(f"coalesce({_FINDING_TIER_SQL}, 'production')")}
"""

_TRAINING_DATA_SQL: Final = f"""
SELECT m.about, m.id, m.label, m.at,
    EXISTS (SELECT FROM models_registry_modelversion v WHERE v.artifact_version_id = m.version_id
        AND jsonb_array_length(v.datasets) > 0)
    OR EXISTS (SELECT FROM releases_evidence e
        WHERE (e.artifact_version_id = ANY ({build_labels_sql("m.version_id")})
            OR e.release_id IN (m.release_id, m.source_id))
        AND e.kind IN ('datasets', 'dvc') AND e.outcome IN ('pass', 'fail') AND e.added_at <= m.at) AS holds,
    'No run or evidence identifies the data on which ' || m.model || ' was trained.' AS why,
    1::bigint AS cases
FROM models m
"""

_TABLES: Final = ("deployments_deployment", "releases_changerequest")

SOURCE: Final = ControlCheckGroup(
    shared={"models": _MODELS_SQL, "model_reviews": _REVIEWS_SQL},
    checks=(
        ControlCheck(
            name="models-validated",
            title="A validator approved every model before production",
            cases="models deployed to production",
            source=(*change_records.TABLES, "releases_validation", "releases_approval"),
            sql=_MODEL_VALIDATED_SQL,
            needs=("carried", "changes", "standing", "models", "model_reviews"),
        ),
        ControlCheck(
            name="models-measured",
            title="Every production model had evaluation metrics",
            cases="models deployed to production",
            source=(
                *_TABLES,
                "models_registry_modelversion",
                "models_registry_earliermetrics",
                "releases_evidence",
            ),
            sql=_MODEL_METRICS_SQL,
            needs=("carried", "changes", "models"),
        ),
        ControlCheck(
            name="models-still-pass",
            title="No production model was found to fail its gates with corrected or later metrics",
            cases="models deployed to production",
            source=(*_TABLES, "models_registry_modelversion", "models_registry_finding"),
            sql=_METRICS_CONFIRMED_SQL,
            needs=("carried", "changes", "models"),
        ),
        ControlCheck(
            name="models-data-named",
            title="Every production model had documented training data",
            cases="models deployed to production",
            source=(*_TABLES, "models_registry_modelversion", "releases_evidence"),
            sql=_TRAINING_DATA_SQL,
            needs=("carried", "changes", "models"),
        ),
        ControlCheck(
            name="models-described",
            title="Every production model had a complete, independently reviewed model card",
            cases="models deployed to production",
            source=(*change_records.TABLES, "releases_cardrevision", "releases_cardreview"),
            sql=_MODEL_CARD_SQL,
            needs=("carried", "changes", "models", "model_reviews"),
        ),
        ControlCheck(
            name="models-inventoried",
            title="Every model in use has an owner and a purpose in the inventory",
            cases="inventory records",
            source=(*_TABLES, "model_inventory_inventorymodel", "releases_modelcard"),
            sql=_INVENTORY_SQL,
            needs=("carried", "changes", "models"),
        ),
        ControlCheck(
            name="models-changed-by-request",
            title="No model's alias, stage or live version was changed without a change request",
            cases="model changes",
            source=(*_TABLES, "models_registry_finding"),
            sql=_CHANGED_OUTSIDE_SQL,
            needs=("carried", "changes", "models"),
        ),
    ),
)
