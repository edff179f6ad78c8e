"""What happened to something, in order, as ``components/timeline.html`` draws it."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.urls import reverse

from audit.models import Event
from audit.sentences import looks, with_sentences

MOST: Final = 200
"""Events on a page; the audit log has the others."""


@dataclass(frozen=True, kw_only=True)
class Entry:
    """One event; ``state`` is the one that it looks like."""

    sentence: str
    when: datetime
    state: str
    actor: str
    number: int
    url: str


def newest_of(stream: str) -> list[Event]:
    """Return the newest events of a stream with their sentences, oldest first; two queries."""
    events = Event.objects.filter(stream=stream).order_by("-stream_seq")[:MOST]
    return with_sentences(reversed(list(events)))


def entry_of(event: Event, *, number: int, may_read_log: bool) -> Entry:
    """Return an event that has its sentence as a timeline shows it.

    Args:
        number: by which readers tell it from the others: its place in the stream, or in the whole log.
        may_read_log: whether it leads to its entry of the log.
    """
    return Entry(
        sentence=event.sentence,  # type: ignore[attr-defined]  # set by with_sentences()
        when=event.recorded_at,
        state=looks().get(event.type, "recorded"),
        actor=event.actor_name,  # type: ignore[attr-defined]  # set by with_sentences()
        number=number,
        url=reverse("audit:event", args=[event.pk]) if may_read_log else "",
    )


def timeline_of(stream: str, *, may_read_log: bool) -> list[Entry]:
    """Return what happened in a stream, oldest first."""
    return [
        entry_of(event, number=event.stream_seq, may_read_log=may_read_log)
        for event in newest_of(stream)
    ]
