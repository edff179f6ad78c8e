"""Register imported versions in the catalog. Call from inside an action."""

from audit.recording.record import record
from catalog.artifacts.authors import MLFLOW, format_authors
from catalog.audit_events import CatalogEvent
from catalog.models import ArtifactVersion, User
from models_registry.models import ModelVersion

MAX_URI_LENGTH = 500


def get_version_authors(row: ModelVersion) -> list[dict[str, str]]:
    """Return the users who trained and registered the version, for separation of duties.

    An empty list means that the authors are unknown, not that there are none.
    """
    names = filter(None, (row.trained_by, row.run_started_by, row.registered_by))
    return [build_author(name, row.model.registry.kind) for name in dict.fromkeys(names)]


def build_author(name: str, kind: str) -> dict[str, str]:
    """Another registry's username must not match an account's MLflow identity, so it gets a prefix."""
    if "@" in name:
        return {"email": name}
    return {MLFLOW: name if kind == MLFLOW else f"{kind}:{name}"}


def register_imported_version(
    row: ModelVersion, digest: str, *, label: str = "", by: User
) -> ArtifactVersion:
    """Create and audit the artifact version. Its label defaults to the version number."""
    artifact = row.model.artifact
    artifact.project = row.model.registry.project
    uri = row.download_uri or row.source
    version = ArtifactVersion(
        artifact=artifact,
        version=label or str(row.number),
        digest=digest,
        uri=uri if len(uri) <= MAX_URI_LENGTH else "",
        repository=row.git_repository,
        commit=row.git_commit,
        authors=get_version_authors(row),
        registered_by=by,
    )
    version.save(force_insert=True)
    record(
        CatalogEvent.ARTIFACT_VERSION_REGISTERED,
        subject=version,
        by=by,
        private={"authors": format_authors(version.authors)} if version.authors else {},
        kind=artifact.kind,
        digest=version.digest,
        uri=version.uri,
        repository=version.repository,
        commit=version.commit,
        build_url="",
        number_of_authors=len(version.authors),
    )
    return version
