"""Who may review a model card, and when a review carries over. The caller locks the version."""

from typing import Any

from django.db.models import Exists, OuterRef
from django.utils import timezone

from audit.entries.timestamps import format_utc
from audit.recording.record import record
from catalog.models import User, UserKind, get_system_user
from releases.approvals.duties.involvement import ChangeInvolvement, get_model_involvement
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.evidence.recording import find_requests_with_version
from releases.model_review.cards.valid_reviews import find_objections
from releases.models import CardReview, CardRevision, ModelCard, ValidationOutcome
from releases.validation.status import load_validation_statuses


def get_card_involvement(card: ModelCard, authors: set[int] | None = None) -> ChangeInvolvement:
    """Return the model's trainers and registrars, and the card's authors."""
    return get_model_involvement(card.artifact_version).including(
        authors or find_card_authors(card), "wrote this card"
    )


def find_card_authors(card: ModelCard) -> set[int]:
    """Return who wrote the current revision, and those since the last review."""
    since = min(card.reviewed_revision or 0, card.revision - 1)
    revisions = list(card.revisions.filter(number__gt=since).select_related("saved_by"))
    authors = {revision.saved_by_id for revision in revisions}
    if revisions[0].is_automatic:
        authors |= _find_copied_authors(card, revisions[0])
    return authors


def _find_copied_authors(card: ModelCard, copy: CardRevision) -> set[int]:
    """Return who wrote the text that Gatehouse copied: the last editor, and those since the last review."""
    written = CardRevision.objects.filter(
        card__artifact_version__artifact=card.artifact_version.artifact_id, pk__lt=copy.pk
    )
    is_confirmed = Exists(
        CardReview.objects.filter(revision=OuterRef("pk"), sent_back=False, carried_from=None)
    )
    authors: set[int] = set()
    is_reviewed = False
    newest_first = written.annotate(is_confirmed=is_confirmed).order_by("-pk")
    for author, kind, has_review in newest_first.values_list(
        "saved_by", "saved_by__kind", "is_confirmed"
    ):
        is_reviewed |= has_review
        if is_reviewed and authors:
            break
        if kind != UserKind.SYSTEM:
            authors.add(author)
    return authors


def save_review(card: ModelCard, review: CardReview, *, by: User) -> None:
    """Store a review of the current revision with its audit event."""
    review.save(force_insert=True)
    origin, due = review.carried_from, review.next_review_at
    card.is_sent_back, card.carried_revision = review.sent_back, card.revision if origin else None
    if not review.sent_back:
        card.reviewed_revision, card.next_review_at = card.revision, due
        card.reviewed_at = (origin or review).reviewed_at
    card.save(
        update_fields=[
            "is_sent_back",
            "carried_revision",
            "reviewed_revision",
            "reviewed_at",
            "next_review_at",
        ]
    )
    facts: dict[str, Any] = {"carried_from": origin.revision.digest} if origin else {}
    record(
        ReleaseEvent.CARD_SENT_BACK if review.sent_back else ReleaseEvent.CARD_REVIEWED,
        subject=card,
        by=by,
        private={"reason": review.reason, "comment": review.comment},
        revision=card.revision,
        digest=review.revision.digest,
        next_review=f"{due:%-d %B %Y}",
        next_review_at=format_utc(due),
        **facts,
    )
    mark_for_evaluation(find_requests_with_version(card.artifact_version_id))


def carry_review_over(revision: CardRevision) -> None:
    """Repeat the model's latest review for a card's current revision, if it still describes it."""
    card, now = revision.card, timezone.now()
    if not revision.is_complete or (origin := _find_standing_review(card)) is None:
        return
    if _get_reviewed_parts(origin.revision) != _get_reviewed_parts(revision) or card.is_reviewed:
        return
    involvement = get_card_involvement(card)
    if any(involvement.reason(origin.reviewed_by_id, at) for at in (origin.reviewed_at, now)):
        return
    if not revision.reviews.filter(carried_from=origin).exists():
        review = CardReview(
            revision=revision,
            carried_from=origin,
            reviewed_by_id=origin.reviewed_by_id,
            reviewed_at=now,
            next_review_at=origin.next_review_at,
            comment=f"Carried over from the review of {origin.revision.card.artifact_version} "
            f"on {origin.reviewed_at:%-d %B %Y}.",
        )
        save_review(card, review, by=get_system_user())


def _find_standing_review(card: ModelCard) -> CardReview | None:
    """Return the latest review of the model's other cards, unless it has lapsed or someone objects."""
    version = card.artifact_version
    reviews = CardReview.objects.filter(
        revision__card__artifact_version__artifact=version.artifact_id, carried_from=None
    )
    latest = reviews.select_related("revision__card__artifact_version__artifact").first()
    if latest is None or reviews.filter(revision__card=card).exists():
        return None
    source = latest.revision.card
    if (
        latest.revision.number != source.revision
        or not source.is_reviewed
        or find_objections([version])
    ):
        return None
    validation = load_validation_statuses([version])[version.pk].validation
    return None if validation and validation.outcome == ValidationOutcome.REJECTED else latest


def _get_reviewed_parts(revision: CardRevision) -> tuple[Any, ...]:
    """Return everything but the metrics, and the digests and locations of the datasets."""
    datasets = {
        frozenset(cell for cell in row.items() if cell[0] not in {"digest", "link"})
        for row in revision.content.get("datasets", ())
    }
    return (
        revision.content | {"metrics": None, "datasets": datasets},
        revision.owner_id,
        revision.risk_tier,
    )
