"""The quarantine section of the model version page (settings.MODEL_VERSION_SECTIONS)."""

from catalog.models import User
from models_registry.models import ModelVersion
from models_registry.sections import Section
from releases.bars import bars_on_version


def bars_section(version: ModelVersion, _caller: User) -> Section | None:
    """Return the section with the version's active quarantines; None until its digest is known."""
    artifact_version = version.artifact_version
    if artifact_version is None:
        return None
    artifact_version.artifact = version.model.artifact
    artifact_version.artifact.project = version.model.registry.project
    return Section("releases/bars_section.html", {"bars": bars_on_version(artifact_version)})
