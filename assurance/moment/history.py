"""Query the audit events up to a point in time."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from assurance.moment.shapes import has_its_shape, sentence_about
from audit.models import Event, EventQuerySet
from audit.names import EventName
from audit.parts import part_of
from audit.sealing import with_sealing
from audit.sentences import with_sentences
from catalog.log_readers import Reach


@dataclass
class History:
    """Reads a project's past events and collects those that are cited as proof.

    Attributes:
        project: The project slug.
        at: The point in time, inclusive.
        odd: Messages about malformed events that were ignored.
    """

    project: str
    at: datetime
    odd: list[str] = field(default_factory=list)
    _kept: dict[int, Event] = field(default_factory=dict)

    def events(self, *types: EventName) -> EventQuerySet:
        """Return the events of these types up to the point in time, from all projects."""
        return _readable(types).filter(recorded_at__lte=self.at)

    def later(self, *types: EventName) -> EventQuerySet:
        """Return the events of these types after the point in time."""
        return _readable(types).filter(recorded_at__gt=self.at)

    def sound(self, events: Iterable[Event]) -> Iterator[Event]:
        """Yield the well-formed events and record a message for each malformed one."""
        for event in events:
            if has_its_shape(event):
                yield event
            elif (message := sentence_about(event)) not in self.odd:
                self.odd.append(message)

    def keep(self, event: Event | None) -> Event | None:
        """Like ``cite``, but accepts None."""
        return None if event is None else self._kept.setdefault(event.pk, event)

    def kept(self, event: Event) -> Event:
        """Register the event as proof and return the shared instance that ``finish`` annotates."""
        return self._kept.setdefault(event.pk, event)

    def finish(self, reach: Reach) -> None:
        """Annotate cited events with description, seal status and readability. Runs two queries."""
        cited = with_sentences(self._kept.values())
        with_sealing(cited)
        for event in cited:
            event.is_readable = reach.includes(event.project)  # type: ignore[attr-defined]  # set beside the columns


def _readable(types: Collection[EventName]) -> EventQuerySet:
    return Event.objects.defer("entry", "leaf_hash", "body").filter(type__in=list(map(str, types)))


def data_of(event: Event) -> dict[str, Any]:
    """Return the event's type-specific data."""
    return part_of(event.facts, "data")


def object_id(event: Event) -> Any:
    """Return the key of the event's object."""
    return part_of(event.facts, "object").get("id")


def by_stream(events: Iterable[Event]) -> dict[str, list[Event]]:
    """Group events by stream, preserving their order."""
    groups: dict[str, list[Event]] = {}
    for event in events:
        groups.setdefault(event.stream, []).append(event)
    return groups
