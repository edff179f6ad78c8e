"""Build the entries for ``components/timeline.html`` from audit events."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.urls import reverse

from audit.models import Event
from audit.reading.descriptions import attach_descriptions, get_event_styles

MAX_TIMELINE_EVENTS: Final = 200
"""Maximum events in a timeline. Older ones are in the audit log."""


@dataclass(frozen=True, kw_only=True)
class TimelineEntry:
    """One event in a timeline. ``state`` selects its icon and color."""

    sentence: str
    when: datetime
    state: str
    actor: str
    number: int
    url: str


def get_recent_events(stream: str) -> list[Event]:
    """Return a stream's most recent events with their descriptions, oldest first. Runs two queries."""
    events = Event.objects.filter(stream=stream).order_by("-stream_seq")[:MAX_TIMELINE_EVENTS]
    return attach_descriptions(reversed(list(events)))


def build_timeline_entry(event: Event, *, number: int, can_read_log: bool) -> TimelineEntry:
    """Build the timeline entry for an event whose description is loaded.

    Args:
        number: the number shown to readers: the position in the stream or in the whole log.
        can_read_log: whether to link to the audit log entry.
    """
    return TimelineEntry(
        sentence=event.sentence,  # type: ignore[attr-defined]  # set by with_sentences()
        when=event.recorded_at,
        state=get_event_styles().get(event.type, "recorded"),
        actor=event.actor_name,  # type: ignore[attr-defined]  # set by with_sentences()
        number=number,
        url=reverse("audit:event", args=[event.pk]) if can_read_log else "",
    )


def build_timeline(stream: str, *, can_read_log: bool) -> list[TimelineEntry]:
    """Return the timeline of an audit stream, oldest first."""
    return [
        build_timeline_entry(event, number=event.stream_seq, can_read_log=can_read_log)
        for event in get_recent_events(stream)
    ]
