"""The evidence pack lists of model validations, and of the conditions of validations and approvals.

A validation can be in effect long after it was recorded, so the start of the period is ignored.
"""

from typing import Final

from assurance.packs.lists.log import SEALED_INDEX_SQL
from assurance.packs.lists.model_record import RECORD_IDS_SQL
from assurance.packs.lists.releases import CHANGES_IN_SCOPE_CTE, DISPLAY_NAME_SQL
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource

_IN_PROJECT: Final = "(%(project)s::text IS NULL OR {} = %(project)s)"

_VALIDATIONS_IN_SCOPE_CTE: Final = f"""
{CHANGES_IN_SCOPE_CTE},
validated AS (
    SELECT v.id FROM releases_validation v
        JOIN model_inventory_inventorymodel m ON m.id = v.inventory_model_id
        JOIN catalog_project p ON p.id = m.project_id
    WHERE {_IN_PROJECT.format("p.slug")}
        AND v.validated_at < coalesce(%(until)s::timestamptz, 'infinity')
        AND CASE WHEN %(model)s::bigint IS NOT NULL THEN m.id IN ({RECORD_IDS_SQL})
        ELSE (coalesce(%(environment)s::text, %(tier)s::text) IS NULL
            AND %(numbers)s::bigint[] IS NULL OR m.artifact_id IN (
            SELECT av.artifact_id FROM chosen c
                JOIN releases_releaseitem i ON i.release_id = c.release_id
                JOIN catalog_artifactversion av ON av.id = i.artifact_version_id)) END
)
"""

_VALIDATIONS: Final = f"""
WITH {_VALIDATIONS_IN_SCOPE_CTE}
SELECT v.id AS validation, p.slug AS project, coalesce(e.facts #>> '{{object,label}}', m.name) AS model,
    av.version, av.digest, v.outcome,
    v.summary, v.expires_on, u.pseudonym AS validated_by,
    {DISPLAY_NAME_SQL.format("u")} AS validated_by_name, v.validated_at,
    (SELECT string_agg('sha256:' || d.sha256, ' ' ORDER BY d.id)
        FROM releases_validationdocument d WHERE d.validation_id = v.id) AS documents,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM validated
    JOIN releases_validation v ON v.id = validated.id
    JOIN model_inventory_inventorymodel m ON m.id = v.inventory_model_id
    JOIN catalog_project p ON p.id = m.project_id
    JOIN catalog_user u ON u.id = v.validated_by_id
    LEFT JOIN catalog_artifactversion av ON av.id = v.artifact_version_id
    LEFT JOIN audit_event e ON e.project = p.slug
        AND e.type = 'releases.validated' AND e.facts #>> '{{data,validation}}' = v.id::text
    LEFT JOIN audit_leaf l ON l.event_id = e.id
ORDER BY v.id
"""

_CONDITIONS: Final = f"""
WITH {_VALIDATIONS_IN_SCOPE_CTE}
SELECT k.id AS condition, p.slug AS project, k.validation_id AS validation, m.name AS model,
    'CR-' || k.change_request_id AS change_request, k.text, assignee.pseudonym AS owner, k.due_on,
    setter.pseudonym AS set_by, k.set_at, closer.pseudonym AS closed_by, k.closed_at, k.comment,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM releases_condition k
    JOIN catalog_project p ON p.id = k.project_id
    JOIN catalog_user assignee ON assignee.id = k.owner_id
    JOIN catalog_user setter ON setter.id = k.set_by_id
    LEFT JOIN catalog_user closer ON closer.id = k.closed_by_id
    LEFT JOIN model_inventory_inventorymodel m ON m.id = k.inventory_model_id
    LEFT JOIN audit_event e ON e.project = p.slug
        AND e.type = 'releases.condition_set' AND e.facts #>> '{{data,condition}}' = k.id::text
    LEFT JOIN audit_leaf l ON l.event_id = e.id
WHERE k.validation_id IN (SELECT id FROM validated)
    OR k.change_request_id IN (SELECT number FROM chosen)
ORDER BY k.id
"""

SOURCE: Final = PopulationSource(
    columns={
        "closed_at": "Time the condition was closed (UTC); empty if it is open or has lapsed",
        "closed_by": "Pseudonym of the user who closed the condition",
        "condition": "ID of the condition",
        "documents": "Digests of the validation's documents",
        "due_on": "Due date (UTC)",
        "expires_on": "Last day on which the validation is valid (UTC); empty for a rejection",
        "set_at": "Time the condition was set (UTC)",
        "set_by": "Pseudonym of the validator or approver who set the condition",
        "validated_at": "Time the validation was recorded (UTC)",
        "validated_by": "Pseudonym of the validator",
        "validated_by_name": "Current name of the validator",
        "validation": "ID of the validation",
    },
    populations=(
        AuditPopulation(
            name="validations",
            title="Model validations",
            source=(
                "releases_validation",
                "releases_validationdocument",
                "audit_event",
                "audit_leaf",
            ),
            sql=_VALIDATIONS,
            columns={
                "digest": "Digest of that version",
                "model": "Name of the model in the inventory when it was validated",
                "outcome": "approved, conditional or rejected",
                "summary": "The validator's summary",
                "version": "The only version that the validation covers; empty for all versions",
            },
        ),
        AuditPopulation(
            name="conditions",
            title="Conditions of these validations and approvals",
            source=("releases_condition", "audit_event", "audit_leaf"),
            sql=_CONDITIONS,
            columns={
                "change_request": "Change request whose approval set the condition, if any",
                "comment": "Why the condition was closed",
                "model": "Name of the validated model, if any",
                "owner": "Pseudonym of the user who must meet the condition",
                "text": "What the condition requires",
                "validation": "ID of the validation that set the condition, if any",
            },
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Validations: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'releases.validated' AND {_IN_PROJECT.format("project")}""",
            actual=f"""SELECT count(*) FROM releases_validation v
                JOIN model_inventory_inventorymodel m ON m.id = v.inventory_model_id
                JOIN catalog_project p ON p.id = m.project_id WHERE {_IN_PROJECT.format("p.slug")}""",
        ),
        PopulationReconciliation(
            check="Conditions: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'releases.condition_set' AND {_IN_PROJECT.format("project")}""",
            actual=f"""SELECT count(*) FROM releases_condition k
                JOIN catalog_project p ON p.id = k.project_id WHERE {_IN_PROJECT.format("p.slug")}""",
        ),
    ),
)
