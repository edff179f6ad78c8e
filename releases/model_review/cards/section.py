"""The model card section of a model version's page."""

from typing import Any

from catalog.models import ArtifactKind, ArtifactVersion, User
from catalog.permissions import Permission, has_permission
from models_registry.display.sections import ModelVersionSection
from models_registry.models import ModelVersion
from releases.model_review.cards.display import get_card_badges
from releases.model_review.cards.revisions import get_current_revision
from releases.models import ModelCard


def card_section(version: ModelVersion, caller: User) -> ModelVersionSection | None:
    """Return the card summary, or None until the version's digest is known."""
    artifact_version = version.artifact_version
    if artifact_version is None or version.model.is_prompt:
        return None
    artifact_version.artifact = version.model.artifact
    artifact_version.artifact.project = version.model.registry.project
    return ModelVersionSection(
        "releases/cards/status.html", get_card_summary(artifact_version, caller), is_leading=True
    )


def get_card_summary(version: ArtifactVersion, caller: User) -> dict[str, Any]:
    """Return the summary's template context, in a constant number of queries."""
    if version.artifact.kind != ArtifactKind.MODEL:
        return {}
    card = ModelCard.objects.filter(artifact_version=version).first()
    revision = get_current_revision(card)
    can_edit = card is None and has_permission(
        caller, Permission.EDIT_MODEL_CARD, version.artifact.project
    )
    return {
        "card": card,
        "revision": revision,
        "badges": get_card_badges(card) if card else [],
        "may_edit": can_edit,
        "version_id": version.pk,
    }
