"""Save a new revision of a model card. Earlier revisions are kept."""

from collections.abc import Mapping
from typing import Any

from django.db import transaction

from catalog.locking import locked
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require
from releases.cards.content import cleaned
from releases.cards.saving import Draft, check_draft, is_same, standing, write_revision
from releases.errors import CardChanged
from releases.models import CardRevision, CardSource, ModelCard


@transaction.atomic(durable=True)
def save_card(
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
        content: the complete card, as field → value; see ``releases.cards.fields``.
        expected: the number of the edited revision, 0 for a new card, or None to skip the check.

    Raises:
        NotPermitted: without ``edit_model_card``.
        InvalidInput: a field is invalid.
        CardChanged: another revision was saved in the meantime.
    """
    project = version.artifact.project
    artifact = version.artifact
    version = locked(version)
    version.artifact = artifact
    require(Permission.EDIT_MODEL_CARD, by, project)
    draft = Draft(
        content=cleaned(content), owner=owner, risk_tier=risk_tier, note=note, source=source
    )
    check_draft(draft, version)
    card = card_of(version)
    refuse_stale(card, expected)
    current = standing(card)
    if current is not None and is_same(current, draft):
        return current
    return write_revision(card, version, draft, by=by)


def card_of(version: ArtifactVersion) -> ModelCard | None:
    """Return the card of a locked version whose artifact and project are loaded."""
    card = ModelCard.objects.filter(artifact_version=version).first()
    if card is not None:
        card.artifact_version, card.project = version, version.artifact.project
    return card


def refuse_stale(card: ModelCard | None, expected: int | None) -> None:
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
