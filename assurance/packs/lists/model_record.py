"""The queries for one model's record. Each becomes ``model/<name>.jsonl``, newest first.

Erasure finds packs by pseudonym, so every name and every user's text comes with one. Names in a registry
have none, and are left out.
"""

from typing import Final

from assurance.packs.lists.releases import DISPLAY_NAME_SQL
from assurance.rules.model_reviews import build_corrected_on_sql, build_model_review_sql
from deployments.findings.kinds import gate_regression
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE

RECORD_IDS_SQL: Final = """SELECT id FROM model_inventory_inventorymodel
WHERE coalesce(merged_into_id, id) = (
    SELECT coalesce(merged_into_id, id) FROM model_inventory_inventorymodel WHERE id = %(model)s::bigint)"""
"""The record and the duplicates that were merged into it."""
ARTIFACT_ID_SQL: Final = (
    f"(SELECT max(artifact_id) FROM model_inventory_inventorymodel WHERE id IN ({RECORD_IDS_SQL}))"
)

_VERSIONS: Final = f"""(SELECT * FROM catalog_artifactversion WHERE artifact_id = {ARTIFACT_ID_SQL}) v
    LEFT JOIN models_registry_modelversion mv ON mv.artifact_version_id = v.id"""
_CHANGES: Final = f"""{_VERSIONS} JOIN releases_releaseitem i ON i.artifact_version_id = v.id
    JOIN releases_changerequest cr ON cr.release_id = i.release_id AND cr.number = ANY(%(numbers)s::bigint[])
    JOIN catalog_environment en ON en.id = cr.environment_id"""
_REVISIONS: Final = f"""{_VERSIONS} JOIN releases_modelcard c ON c.artifact_version_id = v.id
    JOIN releases_cardrevision r ON r.card_id = c.id"""
_AUTHORS: Final = "SELECT id FROM catalog_user WHERE kind = 'person' AND id = ANY(reviewed.authors)"
_VOUCHERS: Final = """SELECT voucher.vouched_by_id FROM models_registry_voucher voucher
    JOIN models_registry_modelversion vouched ON vouched.id = voucher.version_id
    JOIN catalog_artifactversion same ON same.id = vouched.artifact_version_id
    JOIN catalog_artifact owner ON owner.id = same.artifact_id
WHERE voucher.digest = v.digest AND voucher.problem = ''
    AND owner.project_id = (SELECT project_id FROM catalog_artifact WHERE id = v.artifact_id)"""
_CHANGE: Final = "'CR-' || cr.number AS change_request"
_STATE: Final = (
    "CASE WHEN v.artifact_id = ANY(cr.not_applied) THEN 'not applied' ELSE {} END AS state"
)
_METRIC: Final = """m ->> 'key' AS metric, coalesce(m -> 'said', m -> 'value') AS value,
    m -> 'dataset' AS dataset, m -> 'dataset_digest' AS dataset_digest, m -> 'step' AS step,
    m -> 'run' AS run, m -> 'earlier' AS other_results"""
_FINDINGS: Final = f"""(SELECT * FROM models_registry_finding
    WHERE inventory_model_id IN ({RECORD_IDS_SQL})
        OR model_id = (SELECT id FROM models_registry_registeredmodel WHERE artifact_id = {ARTIFACT_ID_SQL})
        OR (project_id, CASE kind WHEN '{gate_regression.KIND.name}' THEN split_part(place, ' ', 1)
            ELSE facts ->> 'artifact' END)
            = (SELECT project_id, name::text FROM catalog_artifact WHERE id = {ARTIFACT_ID_SQL})) f"""

VERSION_IDS_SQL: Final = f"SELECT v.id FROM {_VERSIONS}"
MODEL_STREAMS_SQL: Final = f"""
SELECT 'inventory-model/' || id FROM ({RECORD_IDS_SQL}) records
UNION ALL SELECT 'model/' || id FROM models_registry_registeredmodel WHERE artifact_id = {ARTIFACT_ID_SQL}
UNION ALL SELECT unnest(ARRAY['artifact-version/' || v.id, 'model-version/' || mv.id]) FROM {_VERSIONS}
UNION ALL SELECT 'environment/' || f.environment_id FROM {_FINDINGS}
"""


def _select_users(ids: str) -> str:
    return f"""(SELECT json_build_object('name', {DISPLAY_NAME_SQL.format("u")}, 'pseudonym', u.pseudonym)
        FROM catalog_user u WHERE u.id IN ({ids}) ORDER BY u.id)"""


def _select_reports(condition: str) -> str:
    return f"""
SELECT v.version, e.kind, e.name, e.outcome, e.summary, e.sha256, e.added_at,
    {_select_users("e.added_by_id")} AS added_by, e.replaced_by_id IS NOT NULL AS replaced,
    CASE WHEN e.kind IN ('metrics', 'fairness', 'datasets', 'dvc') THEN e.facts END AS facts
FROM {_VERSIONS} JOIN releases_evidence e ON e.artifact_version_id = v.id
WHERE {condition} ORDER BY e.id DESC"""


MODEL_QUERIES: Final = {
    "inventory": f"""
SELECT m.name, a.name AS artifact, g.name AS registry, r.former_names, m.risk_tier, m.lowered_from,
    CASE WHEN m.merged_into_id IS NULL THEN m.lifecycle ELSE 'merged duplicate' END AS lifecycle,
    {_select_users("m.owner_id")} AS owner, {_select_users("m.validator_id")} AS validator,
    coalesce(nullif(m.purpose, ''), r.description) AS purpose, m.vendor, r.aliases,
    ARRAY(SELECT other.name FROM model_inventory_inventorymodel_dependencies d
        JOIN model_inventory_inventorymodel other ON other.id = d.to_inventorymodel_id
        WHERE d.from_inventorymodel_id = m.id ORDER BY 1) AS depends_on, m.created_at, m.retired_at
FROM model_inventory_inventorymodel m
    LEFT JOIN catalog_artifact a ON a.id = m.artifact_id
    LEFT JOIN models_registry_registeredmodel r ON r.artifact_id = a.id
    LEFT JOIN models_registry_registry g ON g.id = r.registry_id
WHERE m.id IN ({RECORD_IDS_SQL}) ORDER BY m.merged_into_id NULLS FIRST, m.id""",
    "versions": f"""
SELECT v.version, v.digest, mv.digest_basis, coalesce(mv.registered_at, v.registered_at) AS registered_at,
    mv.run_id AS run, v.commit,
    ARRAY{_select_users(_AUTHORS)} AS trained_or_registered_by,
    CASE WHEN mv.trained_by <> '' THEN 'client-reported' END AS trainer_name,
    ARRAY{_select_users(_VOUCHERS)} AS vouched_for_by,
    reviewed.validation, reviewed.card_reviewed, mv.gone_at AS deleted_at
FROM {_VERSIONS} LEFT JOIN jsonb_to_recordset(%(reviews)s::jsonb)
    reviewed (id bigint, authors bigint[], validation text, card_reviewed boolean) ON reviewed.id = v.id
ORDER BY v.id DESC""",
    "validations": f"""
SELECT n.id AS validation, n.outcome, coalesce('version ' || v.version, 'all versions') AS covers,
    {_select_users("n.validated_by_id")} AS validated_by, n.validated_at, n.expires_on, n.summary,
    CASE WHEN m.merged_into_id IS NOT NULL THEN m.name END AS only_for_merged_record
FROM releases_validation n JOIN model_inventory_inventorymodel m ON m.id = n.inventory_model_id
    LEFT JOIN catalog_artifactversion v ON v.id = n.artifact_version_id
WHERE m.id IN ({RECORD_IDS_SQL}) ORDER BY n.id DESC""",
    "validation_reports": f"""
SELECT d.validation_id AS validation, d.file_name, d.sha256, d.size
FROM releases_validationdocument d JOIN releases_validation n ON n.id = d.validation_id
WHERE n.inventory_model_id IN ({RECORD_IDS_SQL}) ORDER BY d.id DESC""",
    "conditions": f"""
SELECT coalesce('CR-' || k.change_request_id, 'Validation ' || k.validation_id) AS source, k.text,
    {_select_users("k.owner_id")} AS owner, {_select_users("k.set_by_id")} AS set_by, k.due_on, k.closed_at,
    {_select_users("k.closed_by_id")} AS closed_by, k.comment
FROM releases_condition k
WHERE k.inventory_model_id IN ({RECORD_IDS_SQL}) OR k.change_request_id = ANY(%(numbers)s::bigint[])
ORDER BY k.id DESC""",
    "change_requests": f"""
SELECT {_CHANGE}, v.version, en.name AS environment, cr.kind, {_STATE.format("cr.state")},
    {_select_users("cr.requested_by_id")} AS requested_by, cr.requested_at
FROM {_CHANGES} ORDER BY cr.number DESC""",
    "gate_results": f"""
SELECT {_CHANGE}, v.version, g.name AS gate, g.outcome,
    CASE WHEN g.name <> '{KNOWN_AUTHORS_GATE}' THEN g.detail END AS detail
FROM {_CHANGES} JOIN releases_gateresult g ON g.change_request_id = cr.number
WHERE g.applicable AND coalesce(g.item_id, i.id) = i.id ORDER BY cr.number DESC, g.position""",
    "approvals": f"""
SELECT {_CHANGE}, {_select_users("a.person_id")} AS approver, a.roles, a.given_at, a.voided_at, a.comment,
    a.decision || CASE WHEN a.voided_at IS NULL THEN '' ELSE ' (invalidated)' END AS decision
FROM {_CHANGES} JOIN releases_approval a ON a.change_request_id = cr.number ORDER BY a.id DESC""",
    "deployments": f"""
SELECT {_CHANGE}, v.version, en.name AS environment, {_STATE.format("d.state")}, d.started_at, d.finished_at,
    entry -> 'validation' AS validation, entry -> 'is_card_reviewed' AS card_reviewed,
    {build_corrected_on_sql("cr.number", "v.id", "entry -> 'validators'")} AS validation_corrected_on,
    {build_corrected_on_sql("cr.number", "v.id", "entry -> 'card_reviewers'")} AS card_review_corrected_on
FROM {_CHANGES} JOIN deployments_deployment d ON d.change_request_id = cr.number
    LEFT JOIN LATERAL {build_model_review_sql("cr.number", "v.id", "d.started_at")} recorded
        ON d.started_at IS NOT NULL
ORDER BY d.id DESC""",
    "monitoring_rules": f"""
SELECT r.name, en.name AS environment, r.metric, r.minimum, r.maximum, r.max_silence_hours, r.reaction,
    CASE WHEN r.removed_at IS NULL THEN r.status ELSE 'removed' END AS status, r.created_at, r.removed_at
FROM monitoring_monitoringrule r JOIN catalog_environment en ON en.id = r.environment_id
WHERE r.artifact_id = {ARTIFACT_ID_SQL} ORDER BY r.id DESC""",
    "monitoring_reports": _select_reports("e.is_monitoring"),
    "findings": f"""
SELECT f.id AS finding, f.kind, f.severity, en.name AS environment, f.sentence AS description, f.found_at,
    replace(f.state, 'settled', 'resolved') AS state, f.facts -> 'raised_by' AS raised_by,
    f.settled_at AS resolved_at, {_select_users("f.settled_by_id")} AS resolved_by, f.comment
FROM {_FINDINGS} LEFT JOIN catalog_environment en ON en.id = f.environment_id
ORDER BY f.state = 'settled', f.id DESC""",
    "cards": f"""
SELECT v.version, r.number AS revision, r.digest, r.is_complete AS complete, r.risk_tier, r.content,
    {_select_users("r.owner_id")} AS owner, {_select_users("r.saved_by_id")} AS saved_by, r.saved_at
FROM {_REVISIONS} ORDER BY r.id DESC""",
    "card_reviews": f"""
SELECT v.version, r.number AS revision, {_select_users("w.reviewed_by_id")} AS reviewed_by, w.reviewed_at,
    CASE WHEN w.sent_back THEN 'changes requested' WHEN w.carried_from_id IS NOT NULL THEN 'carried over'
        ELSE 'confirmed' END AS decision, w.comment
FROM {_REVISIONS} JOIN releases_cardreview w ON w.revision_id = r.id ORDER BY w.id DESC""",
    "parameters": f"""
SELECT v.version, p.key AS parameter, p.value FROM {_VERSIONS}, jsonb_each(mv.parameters) p
ORDER BY v.id DESC, p.key""",
    "replaced_parameters": f"""
SELECT v.version, p.key AS parameter, p.value, e.replaced_at
FROM {_VERSIONS} JOIN models_registry_earliermetrics e ON e.version_id = mv.id, jsonb_each(e.parameters) p
WHERE mv.parameters -> p.key IS DISTINCT FROM p.value ORDER BY e.id DESC, p.key""",
    "datasets": f"""
SELECT v.version, d -> 'name' AS name, d -> 'context' AS context, d -> 'digest' AS digest,
    d -> 'source_type' AS source_type
FROM {_VERSIONS}, jsonb_array_elements(mv.datasets) d ORDER BY v.id DESC, name, digest""",
    "metrics": f"""
SELECT v.version, {_METRIC} FROM {_VERSIONS}, jsonb_array_elements(mv.metrics) m
ORDER BY v.id DESC, metric, dataset""",
    "replaced_metrics": f"""
SELECT v.version, {_METRIC}, max(e.replaced_at) AS replaced_at,
    CASE WHEN bool_and(e.is_corrected) THEN 'import corrected' ELSE 'later evaluation' END AS reason
FROM {_VERSIONS} JOIN models_registry_earliermetrics e ON e.version_id = mv.id,
    jsonb_array_elements(e.metrics) m
WHERE NOT mv.metrics @> jsonb_build_array(m)
GROUP BY v.version, m.value ORDER BY replaced_at DESC, v.version, metric, dataset""",
    "plots": f"""
SELECT v.version, p.path, p.dataset, p.run_id AS run, p.sha256, p.imported_at, p.pruned_at
FROM {_VERSIONS} JOIN models_registry_modelplot p ON p.version_id = mv.id ORDER BY p.id DESC""",
    "reports": _select_reports("e.is_monitoring IS NOT TRUE"),
}
