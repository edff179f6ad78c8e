"""Paginate search results at a cost that does not depend on the log's size."""

from typing import Final

from assurance.log.search import EventMatches
from audit.reading.pagination import MAX_EVENT_ID, LogPage, get_event_page

SCAN_WINDOW: Final = 10_000
"""The number of events next to the cursor that are scanned before the index is used."""


def paginate_matches(
    matches: EventMatches,
    *,
    oldest_first: bool,
    after: int | None = None,
    before: int | None = None,
) -> LogPage:
    if matches.words is None:
        return get_event_page(matches.parts, oldest_first=oldest_first, after=after, before=before)
    backwards = before is not None and after is None
    start = before if backwards else after
    rising = oldest_first != backwards
    first, last = _get_scan_window(start, rising=rising, newest=matches.words.newest)
    nearby = matches.words.between(first, last)
    page = get_event_page(nearby, oldest_first=oldest_first, after=after, before=before)
    if (last >= matches.words.newest) if rising else (first == 0):
        return page  # the window reaches the end of the log
    if (page.before if backwards else page.after) is not None and _is_within(page, first, last):
        return page
    all_matches = matches.words.by_index()
    return get_event_page(all_matches, oldest_first=oldest_first, after=after, before=before)


def _get_scan_window(start: int | None, *, rising: bool, newest: int) -> tuple[int, int]:
    if rising:
        first = start or 0
        return first, first + SCAN_WINDOW
    start = newest if start is None else start
    return max(0, start - SCAN_WINDOW), min(start, MAX_EVENT_ID)


def _is_within(page: LogPage, first: int, last: int) -> bool:
    """Return whether the page lies inside the scanned window. Unindexed events may be outside."""
    return all(first <= event.pk <= last for event in page.events)
