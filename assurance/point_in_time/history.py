"""Query the audit events up to a point in time."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from assurance.point_in_time.event_schemas import describe_malformed_event, is_well_formed
from audit.models import Event, EventQuerySet
from audit.parts import get_facts_section
from audit.reading.descriptions import attach_descriptions
from audit.recording.event_types import EventName
from audit.status.event_status import attach_sealing
from catalog.access.audit_log_readers import AuditScope


@dataclass
class EventHistory:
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
        return _query_events(types).filter(recorded_at__lte=self.at)

    def later(self, *types: EventName) -> EventQuerySet:
        """Return the events of these types after the point in time."""
        return _query_events(types).filter(recorded_at__gt=self.at)

    def iter_valid(self, events: Iterable[Event]) -> Iterator[Event]:
        """Yield the well-formed events and record a message for each malformed one."""
        for event in events:
            if is_well_formed(event):
                yield event
            elif (message := describe_malformed_event(event)) not in self.odd:
                self.odd.append(message)

    def cite_optional(self, event: Event | None) -> Event | None:
        """Like ``cite``, but accepts None."""
        return None if event is None else self._kept.setdefault(event.pk, event)

    def cite(self, event: Event) -> Event:
        """Register the event as proof and return the shared instance that ``finish`` annotates."""
        return self._kept.setdefault(event.pk, event)

    def finish(self, reach: AuditScope) -> None:
        """Annotate cited events with description, seal status and readability. Runs two queries."""
        cited = attach_descriptions(self._kept.values())
        attach_sealing(cited)
        for event in cited:
            event.is_readable = reach.includes(event.project)  # type: ignore[attr-defined]  # set beside the columns


def _query_events(types: Collection[EventName]) -> EventQuerySet:
    return Event.objects.defer("entry", "leaf_hash", "body").filter(type__in=list(map(str, types)))


def get_event_data(event: Event) -> dict[str, Any]:
    """Return the event's type-specific data."""
    return get_facts_section(event.facts, "data")


def get_event_object_id(event: Event) -> Any:
    return get_facts_section(event.facts, "object").get("id")
