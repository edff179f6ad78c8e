"""Keyset pagination for events, with the same number of queries on every page."""

import heapq
from collections.abc import Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Final, TypedDict

from django import forms
from django.http import HttpRequest

from audit.models import Event, EventQuerySet
from audit.reading.descriptions import attach_descriptions
from audit.status.event_status import attach_sealing

PAGE_SIZE: Final = 50
MAX_EVENT_ID: Final = 2**63 - 1


@dataclass(frozen=True)
class LogPage:
    """A page of events with their descriptions and status badges.

    Attributes:
        events: The events, in the requested order.
        before: The cursor for the previous page, if any.
        after: The cursor for the next page, if any.
    """

    events: list[Event]
    before: int | None = None
    after: int | None = None


def get_event_page(
    parts: Sequence[EventQuerySet],
    *,
    oldest_first: bool = False,
    after: int | None = None,
    before: int | None = None,
) -> LogPage:
    """Return the page of events after or before a cursor.

    Args:
        parts: Disjoint querysets to merge.
        oldest_first: Sort oldest first instead of newest first.
        after: The ID after which the page starts.
        before: The ID before which the page ends. Ignored if ``after`` is given.
    """
    backwards = before is not None and after is None
    start = before if backwards else after
    ascending = oldest_first != backwards
    rows = get_next_events(parts, start, ascending=ascending, limit=PAGE_SIZE + 1)
    has_more, rows = len(rows) > PAGE_SIZE, rows[:PAGE_SIZE]
    if backwards:
        rows.reverse()
    has_after, has_before = (
        (start is not None, has_more) if backwards else (has_more, start is not None)
    )
    events = attach_descriptions(rows)
    attach_sealing(events)
    return LogPage(
        events,
        before=rows[0].pk if rows and has_before else None,
        after=rows[-1].pk if rows and has_after else None,
    )


def get_next_events(
    parts: Sequence[EventQuerySet], start: int | None, *, ascending: bool, limit: int
) -> list[Event]:
    """Return the next events from all querysets, ordered by ID.

    Args:
        parts: Disjoint querysets to merge.
        start: The ID after which to start, or None for the first page.
        ascending: Sort by ascending instead of descending ID.
        limit: The maximum number of events.
    """
    batches = [_apply_cursor(part, start, ascending=ascending)[:limit] for part in parts]
    merged = heapq.merge(*batches, key=attrgetter("pk"), reverse=not ascending)
    return list(merged)[:limit]


def _apply_cursor(events: EventQuerySet, start: int | None, *, ascending: bool) -> EventQuerySet:
    if start is not None:
        events = events.filter(pk__gt=start) if ascending else events.filter(pk__lt=start)
    return events.order_by("pk" if ascending else "-pk")


class EventCursor(TypedDict):
    """The pagination cursor, as keyword arguments for ``get_event_page``."""

    after: int | None
    before: int | None


def parse_event_cursor(request: HttpRequest) -> EventCursor:
    """Return the request's pagination cursor, ignoring invalid IDs."""
    return EventCursor(after=_parse_id(request, "after"), before=_parse_id(request, "before"))


def _parse_id(request: HttpRequest, name: str) -> int | None:
    field = forms.IntegerField(min_value=0, max_value=MAX_EVENT_ID, required=False)
    try:
        event_id: int | None = field.clean(request.GET.get(name))
    except forms.ValidationError:
        return None
    return event_id


def get_page_urls(request: HttpRequest, page: LogPage) -> dict[str, str]:
    """Return the URLs of the previous and next pages. A URL is empty if there is no such page."""
    urls = {}
    for name, start in (("before", page.before), ("after", page.after)):
        query = request.GET.copy()
        query.pop("after", None)
        query.pop("before", None)
        query.pop("verify", None)
        query[name] = str(start)
        urls[f"{name}_url"] = f"{request.path}?{query.urlencode()}" if start is not None else ""
    return urls
