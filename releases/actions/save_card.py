"""Save a new revision of a model card. Earlier revisions are kept."""

from collections.abc import Mapping
from typing import Any

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.models import Artifact, ArtifactVersion, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from models_registry.inventory.editing import InventoryEditor
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.tiers import is_lower
from releases.errors import CardChanged
from releases.model_review.cards.content import clean_content
from releases.model_review.cards.prefill import get_initial_card_content, get_initial_ownership
from releases.model_review.cards.revisions import (
    ModelCardDraft,
    get_current_revision,
    is_unchanged,
    validate_card_draft,
    write_card_revision,
)
from releases.models import CardRevision, CardSource, ModelCard
from releases.validation.card_reviews import carry_review_over


@governed(Exemption.MODEL_CARDS)
@transaction.atomic(durable=True)
def save_model_card(
    version: ArtifactVersion,
    content: Mapping[str, Any],
    *,
    owner: User | None = None,
    risk_tier: str = "",
    note: str = "",
    expected: int | None = None,
    source: CardSource = CardSource.EDITED,
    by: User,
) -> CardRevision:
    """Save a revision, unless the content is unchanged.

    Args:
        content: the complete card, as field → value; see ``releases.model_review.cards.fields``.
        expected: the number of the edited revision, 0 for a new card, or None to skip the check.

    Raises:
        NotPermitted: without ``edit_model_card``.
        InvalidInput: a field is invalid.
        CardChanged: another revision was saved in the meantime.
    """
    project = lock_row(version.artifact.project)
    artifact = version.artifact
    version = lock_row(version)
    version.artifact = artifact
    require_permission(Permission.EDIT_MODEL_CARD, by, project)
    draft = ModelCardDraft(
        content=clean_content(content), owner=owner, risk_tier=risk_tier, note=note, source=source
    )
    validate_card_draft(draft, version)
    card = get_model_card(version)
    current = get_current_revision(card)
    if expected or not (
        current and current.is_automatic
    ):  # a client may not know of an automatic card
        check_revision_is_current(card, expected)
    if current is not None and is_unchanged(current, draft):
        return current
    return store_card(card, version, draft, by=by)


@governed(Exemption.MODEL_CARDS)
def store_card(
    card: ModelCard | None, version: ArtifactVersion, draft: ModelCardDraft, *, by: User
) -> CardRevision:
    """Write a user's revision. The caller has locked the project and the version."""
    _complete_inventory_record(version.artifact, draft, card, by=by)
    revision = write_card_revision(card, version, draft, by=by)
    carry_review_over(revision)
    return revision


def _complete_inventory_record(
    artifact: Artifact, draft: ModelCardDraft, card: ModelCard | None, *, by: User
) -> None:
    """Take over a first owner and a newly chosen higher tier. Other edits may need a second person."""
    row = InventoryModel.objects.filter(artifact=artifact).first()
    if row is None:
        return
    values: dict[str, Any] = {}
    if draft.owner and not row.owner_id and draft.owner.pk != row.validator_id:
        values["owner"] = draft.owner
    if draft.risk_tier not in {"", card and card.risk_tier} and is_lower(
        row.risk_tier, draft.risk_tier
    ):
        values["risk_tier"] = draft.risk_tier
    if values:
        editor = InventoryEditor(artifact.project, [row.name], by=by)
        editor.save([editor.plan(row.name, values)])


@governed(Exemption.MODEL_CARDS)
def update_model_card(
    version: ArtifactVersion, content: Mapping[str, Any], *, by: User, **changes: Any
) -> CardRevision:
    """Change only the given fields. A new card starts from the previous one and the registry's data.

    Takes the arguments of ``save_model_card``, and raises its errors.
    """
    if base := get_current_revision(get_model_card(version)):
        initial, source, number = base.content, CardSource.EDITED, base.number
        owner, tier = base.owner, base.risk_tier
    else:
        (initial, source, base), number = get_initial_card_content(version), 0
        owner, tier = get_initial_ownership(version, base)
    defaults = {"owner": owner, "risk_tier": tier, "expected": number}
    changes = defaults | changes
    return save_model_card(version, {**initial, **content}, source=source, by=by, **changes)


def get_model_card(version: ArtifactVersion) -> ModelCard | None:
    """Return the card of a locked version whose artifact and project are loaded."""
    card = ModelCard.objects.filter(artifact_version=version).first()
    if card is not None:
        card.artifact_version, card.project = version, version.artifact.project
    return card


def check_revision_is_current(card: ModelCard | None, expected: int | None) -> None:
    """Prevent overwriting a revision that another user saved.

    Raises:
        CardChanged: the current revision is not the expected one.
    """
    current = card.revision if card else 0
    if expected is not None and expected != current:
        raise CardChanged(
            f"Revision {current} was saved while you were editing "
            f"{f'revision {expected}' if expected else 'an empty card'}. Review the changes and "
            "save again."
        )
