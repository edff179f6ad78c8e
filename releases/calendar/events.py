"""Calendar entries that higher layers contribute, such as release trains."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from catalog.models import User
from catalog.templatetags.status_styles import StatusStyle
from releases.recurrence.rules import TimeSpan


@dataclass(frozen=True, kw_only=True)
class CalendarEvent:
    """An entry that appears on every day of its span."""

    kind: str
    title: str
    url: str
    span: TimeSpan
    style: StatusStyle


class EventQuery(NamedTuple):
    """The viewer, time range and filters. ``projects`` is None and ``tier`` is empty for all."""

    user: User
    since: datetime
    until: datetime
    projects: list[int] | None
    tier: str


EventSource = Callable[[EventQuery], Iterable[CalendarEvent]]

_sources: Final[list[EventSource]] = []


def register_event_source(source: EventSource) -> None:
    """Register a function that returns the events that the viewer may see, in one query."""
    _sources.append(source)


def find_events(query: EventQuery) -> list[CalendarEvent]:
    return [event for source in _sources for event in source(query)]
