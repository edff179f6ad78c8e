"""The quarantine section of the model version page."""

from catalog.models import User
from models_registry.display.sections import ModelVersionSection
from models_registry.models import ModelVersion
from releases.quarantine.lookup import find_version_quarantines


def bars_section(version: ModelVersion, _caller: User) -> ModelVersionSection | None:
    """Return the section with the version's active quarantines; None until its digest is known."""
    artifact_version = version.artifact_version
    if artifact_version is None:
        return None
    artifact_version.artifact = version.model.artifact
    artifact_version.artifact.project = version.model.registry.project
    return ModelVersionSection(
        "releases/quarantine_section.html",
        {"bars": find_version_quarantines(artifact_version)},
        is_leading=True,
    )
