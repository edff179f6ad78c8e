"""The findings about a model in a registry, as in ``FindingQuerySet.about_model``."""

from typing import Final

from models_registry.models.finding import LIVE_STATE_KINDS

MODEL_FINDINGS_SQL: Final = f"""(
    SELECT f.*, f.model_id AS registered_model_id FROM models_registry_finding f WHERE f.model_id IS NOT NULL
    UNION ALL SELECT f.*, m.id FROM models_registry_finding f
        JOIN catalog_artifact a ON a.project_id = f.project_id AND a.name = f.facts ->> 'artifact'
        JOIN models_registry_registeredmodel m ON m.artifact_id = a.id
    WHERE f.kind IN {LIVE_STATE_KINDS}
)"""
