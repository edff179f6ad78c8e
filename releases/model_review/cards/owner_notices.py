"""Inbox notices for the owners of model cards."""

from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple

from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.models import User
from common.db.compiled_query import compiled_values
from releases.models import ModelCard


class ModelCardNotice(NamedTuple):
    """A message, and the ``state`` filter of the card list that it links to."""

    sentence: str
    state: str


def get_card_notices(owner: User) -> Iterator[ModelCardNotice]:
    """Yield notices about the user's cards that need action. Runs one query if there are none."""
    if not _load_due_card(owner.pk, timezone.now()):
        return
    cards = ModelCard.objects.filter(owner=owner).visible_to(owner)
    if count := cards.overdue().count():
        yield ModelCardNotice(f"{_format_subject(count)} overdue for review.", "overdue")
    if count := cards.requiring_review().filter(is_sent_back=True).count():
        yield ModelCardNotice(
            f"{_format_subject(count)} waiting for requested changes.", "sent-back"
        )


@compiled_values
def _load_due_card(owner: int, now: datetime) -> QuerySet[ModelCard, tuple[int]]:
    is_due = Q(next_review_at__lte=now) | Q(is_sent_back=True)
    return ModelCard.objects.filter(is_due, owner=owner).order_by().values_list("pk")[:1]


def _format_subject(count: int) -> str:
    return "1 model card that you own is" if count == 1 else f"{count} model cards that you own are"
