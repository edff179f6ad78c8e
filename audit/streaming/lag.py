"""How far each destination is behind the signed log."""

from collections.abc import Collection
from dataclasses import dataclass

from django.db.models import Count
from django.utils import timezone

from audit.models import Leaf
from audit.streaming.batches import get_signed_log
from audit.streaming.models import DeadLetter, Destination


@dataclass(frozen=True)
class StreamingLag:
    """A destination's backlog.

    Attributes:
        entries: Signed entries that are not acknowledged yet.
        seconds: The age of the oldest such entry, or 0.
        dead_letters: Permanently rejected entries that are still undelivered.
    """

    entries: int = 0
    seconds: float = 0.0
    dead_letters: int = 0


def get_streaming_lags(destinations: Collection[Destination]) -> dict[int, StreamingLag]:
    """Return each destination's lag by primary key, in a constant number of queries."""
    if not destinations:
        return {}
    origin, signed = get_signed_log()
    cursors = {destination.pk: _get_next_index(destination, origin) for destination in destinations}
    waiting = {index for index in cursors.values() if index < signed}
    recorded_at_by_index = dict(
        Leaf.objects.filter(idx__in=waiting).values_list("idx", "event__recorded_at")
    )
    undelivered = dict(
        DeadLetter.objects.open()
        .filter(destination__in=cursors)
        .order_by()
        .values_list("destination")
        .annotate(Count("pk"))
    )
    now = timezone.now()
    lag_by_id = {}
    for pk, index in cursors.items():
        at = recorded_at_by_index.get(index)
        seconds = max((now - at).total_seconds(), 0.0) if at else 0.0
        lag_by_id[pk] = StreamingLag(max(signed - index, 0), seconds, undelivered.get(pk, 0))
    return lag_by_id


def _get_next_index(destination: Destination, origin: str) -> int:
    is_other_log = destination.origin not in {"", origin}
    return 0 if is_other_log else destination.next_index
