"""Load the inbox with one query for all sections and one for the row details."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

from catalog.models import User
from catalog.models.visibility import VISIBLE_PROJECTS_CTE, get_visibility_parameters
from common.db.raw_sql import fetch_rows
from portal.inbox.registry import get_inbox_sections
from portal.inbox.request_rows import build_request_rows, load_requests
from portal.inbox.row import InboxRow
from portal.inbox.section import OWN_REQUESTS_CTE, InboxSection

_CTES: Final = f"WITH {OWN_REQUESTS_CTE}, {VISIBLE_PROJECTS_CTE}"
# Fetch one extra row to detect a next page.
_SECTION_SQL: Final = """(
    SELECT json_agg(json_build_array(number, about)) FROM (
        SELECT cr.number, {about} AS about {visible}
        ORDER BY {order} LIMIT {most} + 1 OFFSET %(page)s::int * {most}
    ) AS chosen
)"""


@dataclass(frozen=True)
class SectionPage:
    """A section with its rows for the current page."""

    section: InboxSection
    rows: list[InboxRow]


@dataclass(frozen=True)
class Inbox:
    """One page of a user's inbox, without empty sections."""

    sections: list[SectionPage]
    has_more: bool


def count_pending_tasks(user: User) -> int:
    """Return the number of pending tasks, which every page shows."""
    counts = [
        f"(SELECT count(*) {section.from_clause})"
        for section in get_inbox_sections()
        if section.needs_action
    ]
    [(count,)] = fetch_rows(f"{_CTES} SELECT {' + '.join(counts)}", _get_query_parameters(user, 0))
    return int(count)


def load_inbox(user: User, page: int) -> Inbox:
    """Return a zero-based page. Runs two queries for any number of sections."""
    sections = [section for section in get_inbox_sections() if section.has_pages or page == 0]
    subqueries = [
        _SECTION_SQL.format(
            about=section.note_sql,
            visible=section.from_clause,
            order=section.order,
            most=section.page_size,
        )
        for section in sections
    ]
    [results] = fetch_rows(
        f"{_CTES} SELECT {', '.join(subqueries)}", _get_query_parameters(user, page)
    )
    return _build_inbox(
        user, list(zip(sections, (matches or [] for matches in results), strict=True))
    )


def _build_inbox(user: User, results: list[tuple[InboxSection, list[Any]]]) -> Inbox:
    has_more = any(
        section.has_pages and len(matches) > section.page_size for section, matches in results
    )
    deduplicated = _deduplicate(
        (section, matches[: section.page_size]) for section, matches in results
    )
    requests = load_requests(
        number
        for section, matches in deduplicated
        if section.lists_requests
        for number, _ in matches
    )
    pages = []
    for section, matches in deduplicated:
        if section.lists_requests:
            loaded = [
                (requests[number], note or "") for number, note in matches if number in requests
            ]
            rows = list(build_request_rows(section, loaded, user))
        else:
            rows = section.load_rows_with_notes(dict(matches)) if matches else []
        if rows:
            pages.append(SectionPage(section, rows))
    return Inbox(pages, has_more)


def _deduplicate(
    results: Iterable[tuple[InboxSection, list[Any]]],
) -> list[tuple[InboxSection, list[tuple[int, str]]]]:
    """Keep each change request only in the first section that contains it."""
    seen_numbers: set[int] = set()
    unique = []
    for section, matches in results:
        if not section.lists_requests:
            unique.append((section, [(number, note) for number, note in matches]))
            continue
        unique.append(
            (section, [(number, note) for number, note in matches if number not in seen_numbers])
        )
        seen_numbers.update(number for number, _ in matches)
    return unique


def _get_query_parameters(user: User, page: int) -> dict[str, Any]:
    params: dict[str, Any] = {**get_visibility_parameters(user), "page": page}
    for section in get_inbox_sections():
        params |= section.get_parameters()
    return params
