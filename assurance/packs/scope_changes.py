"""List the change requests of a tier or a model, because released verifiers know neither."""

from dataclasses import replace
from typing import Final

from assurance.packs.lists.model_record import ARTIFACT_ID_SQL
from assurance.packs.lists.releases import CHANGES_IN_SCOPE_CTE
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot

_NUMBERS_SQL: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}
SELECT number FROM chosen WHERE %(model)s::bigint IS NULL OR release_id IN (
    SELECT i.release_id FROM releases_releaseitem i
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    WHERE v.artifact_id = {ARTIFACT_ID_SQL})
ORDER BY number
"""  # noqa: S608 -- constants
_ARTIFACT_SQL: Final = f"SELECT (SELECT name FROM catalog_artifact WHERE id = {ARTIFACT_ID_SQL})"  # noqa: S608 -- constants


def list_scope_changes(scope: PackScope, snapshot: DatabaseSnapshot) -> PackScope:
    """Return the scope with its list. One made at the request would miss changes up to the checkpoint."""
    if not (scope.tier or scope.model):
        return scope
    rows = snapshot.rows(_NUMBERS_SQL, {**scope.parameters, "numbers": None})
    numbers = tuple(row[0] for row in rows)
    artifact = snapshot.one(_ARTIFACT_SQL, scope.parameters)
    return replace(scope, change_requests=numbers, artifact=artifact)
