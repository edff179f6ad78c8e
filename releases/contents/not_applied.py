"""Query the items of deployed change requests that their target did not apply."""

from typing import Final

from releases.hooks import STATEMENT_TARGET
from releases.models import ChangeRequest
from releases.models.artifact_retirement import ArtifactRetirement

NOT_APPLIED_SQL: Final = """CASE WHEN cardinality(cr.not_applied) > 0 THEN (
    SELECT string_agg(coalesce(nullif(a.registry_name, ''), a.name) || ' ' || v.version, ', ' ORDER BY a.name)
    FROM releases_releaseitem i
    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    JOIN catalog_artifact a ON a.id = v.artifact_id
    WHERE i.release_id = cr.release_id AND a.id = ANY(cr.not_applied)
) END"""
"""The items of the request aliased as ``cr``, as display text. Null if it applied all of them."""


def may_apply_more(request: ChangeRequest) -> bool:
    """Return whether a deployed request has a retired item, or left items out and has a changed target."""
    retirements = ArtifactRetirement.objects.filter(
        environment=request.environment_id,
        artifact__in=request.release.artifact_versions.values("artifact"),
    )
    if request.deployed_at and retirements.filter(retired_at__gt=request.deployed_at).exists():
        return True
    if not request.not_applied or request.statement is None:
        return False
    return bool(
        request.statement.document["target"] != STATEMENT_TARGET.load()(request.environment)
    )
