"""The state of model cards at a point in time, as input for gates."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import datetime

from django.db.models import F

from audit.entries.timestamps import format_utc
from catalog.models import ArtifactVersion
from common.canonical import Json
from releases.gates.gate import GateModelCard
from releases.model_review.cards.content import get_missing_fields
from releases.model_review.cards.valid_reviews import find_objections, prefetch_reviews
from releases.models import CardReview, CardRevision, ModelCard
from releases.reasons.reason import Actor


@dataclass(frozen=True)
class ModelCardState:
    """The state of a card's current revision.

    Attributes:
        digest: The revision's digest, which is part of the approval statement.
        next_review_at: When the card becomes overdue.
        actor: Who must complete or review the card, if anyone.
    """

    digest: str
    next_review_at: datetime
    gate_input: GateModelCard
    actor: Actor


type ModelCardStateMap = Mapping[int, ModelCardState]
"""Keyed by artifact version ID."""


def load_card_states(versions: Collection[ArtifactVersion], at: datetime) -> ModelCardStateMap:
    """Return the card states of the versions that have a card, in a constant number of queries."""
    revisions = CardRevision.objects.filter(
        card__artifact_version__in=versions, number=F("card__revision")
    )
    rows = list(revisions.select_related("card"))
    prefetch_reviews([row.card for row in rows])
    objections = find_objections(versions)
    return {
        row.card.artifact_version_id: _build_state(
            row, at, objections.get(row.card.artifact_version_id)
        )
        for row in rows
    }


def get_missing_revision_fields(revision: CardRevision) -> list[str]:
    """Return the titles of the required fields that the revision lacks."""
    has_owner = revision.owner_id is not None
    return get_missing_fields(revision.content, has_owner=has_owner, risk_tier=revision.risk_tier)


def _build_state(
    revision: CardRevision, at: datetime, objection: CardReview | None
) -> ModelCardState:
    card = revision.card
    is_reviewed = card.is_reviewed
    missing = get_missing_revision_fields(revision)
    overdue = card.is_overdue(at)
    facts: dict[str, Json] = {
        "complete": card.is_complete,
        "missing": missing,
        "reviewed": is_reviewed,
        "overdue": overdue,
        "next_review_at": format_utc(card.next_review_at),
        "days_to_review": (card.next_review_at - at).days,
        "risk_tier": card.risk_tier,
        "revision": card.revision,
    }
    problems, remedies = [], []
    if missing:
        problems.append(f"{', '.join(missing)} {'is' if len(missing) == 1 else 'are'} missing")
        remedies.append("Complete the model card.")
    if not is_reviewed:
        problems.append(_describe_missing_review(card, objection))
    if overdue:
        problems.append(f"the review was due on {card.next_review_at:%Y-%m-%d}")
    if overdue or not is_reviewed:
        remedies.append("Review the card, unless you wrote it.")
    message = f"Model card: {'; '.join(problems)}." if problems else ""
    actor = Actor.CARD_AUTHOR if missing or card.is_sent_back else Actor.CARD_REVIEWER
    return ModelCardState(
        revision.digest,
        card.next_review_at,
        GateModelCard(facts, message, " ".join(remedies)),
        actor if problems else Actor.NONE,
    )


def _describe_missing_review(card: ModelCard, objection: CardReview | None) -> str:
    if card.is_sent_back:
        return f"changes were requested on revision {card.revision}"
    if objection and not (card.reviewed_at and card.reviewed_at > objection.reviewed_at):
        return f"changes were requested on the {objection.revision.card}"
    if card.reviewed_revision != card.revision:
        return f"revision {card.revision} has not been reviewed"
    if card.carried_revision == card.revision:
        return "the review that was carried over no longer stands"
    return "its reviewer trained or registered the model, or acted for someone who did"
