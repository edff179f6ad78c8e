"""Build the entries for ``components/timeline.html`` from audit events."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.urls import reverse

from audit.models import Event
from audit.sentences import looks, with_sentences

MOST: Final = 200
"""Maximum events in a timeline. Older ones are in the audit log."""


@dataclass(frozen=True, kw_only=True)
class Entry:
    """One event in a timeline. ``state`` selects its icon and color."""

    sentence: str
    when: datetime
    state: str
    actor: str
    number: int
    url: str


def newest_of(stream: str) -> list[Event]:
    """Return a stream's most recent events with their descriptions, oldest first. Runs two queries."""
    events = Event.objects.filter(stream=stream).order_by("-stream_seq")[:MOST]
    return with_sentences(reversed(list(events)))


def entry_of(event: Event, *, number: int, may_read_log: bool) -> Entry:
    """Build the timeline entry for an event whose description is loaded.

    Args:
        number: the number shown to readers: the position in the stream or in the whole log.
        can_read_log: whether to link to the audit log entry.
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
    """Return the timeline of an audit stream, oldest first."""
    return [
        entry_of(event, number=event.stream_seq, may_read_log=may_read_log)
        for event in newest_of(stream)
    ]
