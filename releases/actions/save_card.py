"""Save a new revision of a model card. Earlier revisions are kept."""

from collections.abc import Mapping
from typing import Any

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from releases.errors import CardChanged
from releases.model_review.cards.content import clean_content
from releases.model_review.cards.prefill import get_initial_card_content
from releases.model_review.cards.revisions import (
    ModelCardDraft,
    can_own_card,
    get_current_revision,
    is_unchanged,
    validate_card_draft,
    write_card_revision,
)
from releases.models import CardRevision, CardSource, ModelCard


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
    project = version.artifact.project
    artifact = version.artifact
    version = lock_row(version)
    version.artifact = artifact
    require_permission(Permission.EDIT_MODEL_CARD, by, project)
    draft = ModelCardDraft(
        content=clean_content(content), owner=owner, risk_tier=risk_tier, note=note, source=source
    )
    validate_card_draft(draft, version)
    card = get_model_card(version)
    check_revision_is_current(card, expected)
    current = get_current_revision(card)
    if current is not None and is_unchanged(current, draft):
        return current
    return write_card_revision(card, version, draft, by=by)


@governed(Exemption.MODEL_CARDS)
def update_model_card(
    version: ArtifactVersion, content: Mapping[str, Any], *, by: User, **changes: Any
) -> CardRevision:
    """Change only the given fields. A new card starts from the previous one and the registry's data.

    Takes the arguments of ``save_model_card``, and raises its errors.
    """
    if base := get_current_revision(get_model_card(version)):
        initial, source, number = base.content, CardSource.EDITED, base.number
    else:
        (initial, source, base), number = get_initial_card_content(version), 0
    owner = base.owner if base else None
    if owner and not number and not can_own_card(owner, version):
        owner = None
    defaults = {"owner": owner, "risk_tier": base.risk_tier if base else "", "expected": number}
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
