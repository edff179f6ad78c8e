"""Blocks changed models whose registry is unavailable, because they cannot be checked."""

from collections.abc import Iterator, Sequence
from typing import Final

from models_registry.models import ModelVersion
from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait

# Disabled registries are not checked, and a version that is certain to be deployed already need not be.
_SQL: Final = """
SELECT v.id FROM releases_releaseitem i
JOIN models_registry_modelversion v ON v.artifact_version_id = i.artifact_version_id
JOIN models_registry_registeredmodel m ON m.id = v.model_id
JOIN models_registry_registry r ON r.id = m.registry_id AND r.is_active
LEFT JOIN models_registry_sync s ON s.registry_id = r.id
WHERE i.release_id = %(release)s
    AND greatest(v.confirmed_at, s.succeeded_at, '-infinity')
        <= %(at)s - make_interval(secs => %(MODELS_BELIEVED_SECONDS)s)
    AND (
        SELECT bool_and(d.version_id = i.artifact_version_id AND e.outcome = 'succeeded')
        FROM releases_stateitem d JOIN releases_environmentstate e ON e.id = d.state_id
        WHERE d.environment_id = %(environment)s AND d.artifact_id = m.artifact_id
            AND d.ended_by_id IS NULL AND d.is_applied
    ) IS NOT TRUE
"""


def _build_blockers(version_ids: Sequence[int]) -> Iterator[StartBlocker]:
    versions = ModelVersion.objects.filter(pk__in=version_ids).select_related("model__registry")
    for version in versions.order_by("pk"):
        reason = Wait.REGISTRY_UNAVAILABLE(
            "The model registry {registry} is not responding, so Gatehouse cannot verify that {version} is "
            "still the approved version. The check is retried automatically.",
            registry=version.model.registry.name,
            version=version,
        )
        yield StartBlocker(reason)


UNAVAILABLE_REGISTRY_BLOCKER: Final = BlockerSource(
    sql=_SQL, build_blockers=_build_blockers, settings=("MODELS_BELIEVED_SECONDS",)
)
