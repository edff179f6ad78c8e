"""Review a model card: confirm the current revision or request changes. Authors cannot review."""

from datetime import datetime, timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed
from releases.actions.save_card import get_model_card
from releases.errors import CardChanged, SelfReview
from releases.model_review.cards.review_schedule import (
    get_default_review_date,
    get_review_interval_months,
)
from releases.models import BlockKind, CardReview, LiftedBlock, ModelCard
from releases.protection.lifted_blocks import record_lifted_block
from releases.validation.card_reviews import find_card_authors, get_card_involvement, save_review

MAX_TEXT_LENGTH: Final = 2000
MAX_REVIEW_INTERVAL: Final = timedelta(days=10 * 366)
_DATE_TOLERANCE: Final = timedelta(days=1)
"""A chosen date starts at midnight, so a difference of up to a day needs no reason."""


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def review_model_card(
    card: ModelCard,
    *,
    revision: int,
    next_review_at: datetime | None = None,
    reason: str = "",
    comment: str = "",
    send_back: bool = False,
    by: User,
) -> CardReview:
    """Confirm the current revision and schedule the next review, by default from the risk tier.

    Args:
        revision: the number of the revision that the user read.
        send_back: request changes instead; ``comment`` describes them.
        reason: required if the next review is later than the tier's interval.

    Raises:
        NotPermitted: without ``edit_model_card``, or for a service account.
        SelfReview: ``by`` wrote it, trained or registered the model, or is a delegate of someone who
            did.
        CardChanged: a newer revision exists.
        InvalidState: the card is incomplete.
        InvalidInput: the date is out of range, or a required reason or comment is missing.
    """
    version = card.artifact_version
    artifact, version = version.artifact, lock_row(version)
    version.artifact = artifact
    require_permission(Permission.EDIT_MODEL_CARD, by, artifact.project)
    current_card = get_model_card(version)
    if current_card is None:
        raise InvalidState(f"{version} has no model card yet.")
    card = current_card
    _check_reviewer(card, by)
    _check_reviewable(card, revision)
    now = timezone.now()
    reason = check_text("reason", reason, max_length=MAX_TEXT_LENGTH).strip()
    comment = check_text("comment", comment, max_length=MAX_TEXT_LENGTH).strip()
    if send_back and not comment:
        raise InvalidInput.for_field("comment", "Describe the changes you are requesting.")
    due = (
        card.next_review_at
        if send_back
        else _get_next_review_date(card, next_review_at, reason, now)
    )
    current_revision = card.revisions.get(number=card.revision)
    if not send_back:
        _record_confirmation(card, by)
    review = CardReview(
        revision=current_revision,
        reviewed_by=by,
        reviewed_at=now,
        next_review_at=due,
        reason=reason,
        comment=comment,
        sent_back=send_back,
    )
    save_review(card, review, by=by)
    # Requests for later versions may rely on this review, or wait for it.
    enqueue_task(REEVALUATE_PROJECT_TASK, card.project_id)
    return review


def get_reviewer_conflict(card: ModelCard, account: User) -> str:
    """Return why the account may not review the card, or an empty string."""
    if account.pk in (authors := find_card_authors(card)):
        return "You edited this card, so another user must review it."
    reason = get_card_involvement(card, authors).reason(account.pk, timezone.now())
    return f"You {reason}, so another user must review the card." if reason else ""


def _record_confirmation(card: ModelCard, by: User) -> None:
    last = CardReview.objects.filter(revision__card=card).order_by("pk").last()
    overrules = last is not None and last.sent_back
    version = card.artifact_version
    block = LiftedBlock(
        kind=BlockKind.OBJECTION if overrules else BlockKind.MODEL_CARD,
        description=f"approved the model card of {version}"
        + (" after a reviewer requested changes" if overrules else ""),
        project=card.project,
        digest=version.digest,
    )
    record_lifted_block(block, by=by)


def _check_reviewer(card: ModelCard, by: User) -> None:
    if not by.is_person:
        raise NotPermitted("Service accounts cannot review model cards.")
    if reason := get_reviewer_conflict(card, by):
        raise SelfReview(f"You cannot review your own card or model. {reason}")


def _check_reviewable(card: ModelCard, revision: int) -> None:
    if revision != card.revision:
        raise CardChanged(
            f"You reviewed revision {revision}, but the current revision is {card.revision}. Read "
            "the changes and review again."
        )
    if not card.is_complete:
        raise InvalidState(
            "Cannot review an incomplete model card. The card's page lists the missing fields."
        )


def _get_next_review_date(
    card: ModelCard, requested: datetime | None, reason: str, now: datetime
) -> datetime:
    default = get_default_review_date(card.risk_tier, after=now)
    if requested is None:
        return default
    if not now < requested < now + MAX_REVIEW_INTERVAL:
        raise InvalidInput.for_field(
            "next_review_at", "The next review must be in the future, and within ten years."
        )
    if requested > default + _DATE_TOLERANCE and not reason:
        raise InvalidInput.for_field(
            "reason",
            f"Cards with risk tier {card.risk_tier} are reviewed every "
            f"{get_review_interval_months(card.risk_tier)} months. Enter a reason for a later date.",
        )
    return requested
