"""What an owner is told on their first page."""

from collections.abc import Iterator
from typing import NamedTuple

from django.db.models import Q
from django.utils import timezone

from catalog.models import User
from releases.models import ModelCard


class CardNotice(NamedTuple):
    """A sentence about cards, and the state by which the list of cards shows them."""

    sentence: str
    state: str


def notices_for(owner: User) -> Iterator[CardNotice]:
    """Yield what is to be done about the person's own cards; one query while there is nothing."""
    is_due = Q(next_review_at__lte=timezone.now()) | Q(is_sent_back=True)
    if not ModelCard.objects.filter(is_due, owner=owner).exists():
        return
    seen = ModelCard.objects.filter(owner=owner).visible_to(owner)
    if count := seen.overdue().count():
        yield CardNotice(f"{_named(count)} overdue for review.", "overdue")
    if count := seen.that_matter().filter(is_sent_back=True).count():
        yield CardNotice(f"{_named(count)} sent back to be changed.", "sent-back")


def _named(count: int) -> str:
    return "1 model card that you own is" if count == 1 else f"{count} model cards that you own are"
