"""Load the inbox with one query for all sections and one for the row details."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

from catalog.models import User
from catalog.statement import rows_of
from catalog.visibility import visibility_parameters
from portal.inbox.registry import known_sections
from portal.inbox.section import MINE, REQUEST_ROW, Section
from releases.rows import listed_by_number, row_of

# Fetch one extra row to detect a next page.
_CHOSEN: Final = """(
    SELECT json_agg(json_build_array(number, about)) FROM (
        SELECT cr.number, {about} AS about {visible}
        ORDER BY {order} LIMIT {most} + 1 OFFSET %(page)s::int * {most}
    ) AS chosen
)"""


@dataclass(frozen=True)
class Filled:
    """A section with its rows for the current page."""

    section: Section
    requests: list[Any]
    """``RequestRow`` objects, or the section's own row type."""


@dataclass(frozen=True)
class Inbox:
    """One page of a user's inbox, without empty sections."""

    sections: list[Filled]
    has_more: bool


def count_waiting_for(user: User) -> int:
    """Return the number of pending tasks, which every page shows."""
    counts = [
        f"(SELECT count(*) {section.visible})" for section in known_sections() if section.waits
    ]
    [(count,)] = rows_of(f"WITH {MINE} SELECT {' + '.join(counts)}", _parameters(user, 0))
    return int(count)


def read_inbox(user: User, page: int) -> Inbox:
    """Return a zero-based page. Runs two queries for any number of sections."""
    sections = [section for section in known_sections() if section.has_pages or page == 0]
    subqueries = [
        _CHOSEN.format(
            about=section.about, visible=section.visible, order=section.order, most=section.most
        )
        for section in sections
    ]
    [results] = rows_of(f"WITH {MINE} SELECT {', '.join(subqueries)}", _parameters(user, page))
    return _filled(user, list(zip(sections, (matches or [] for matches in results), strict=True)))


def _filled(user: User, results: list[tuple[Section, list[Any]]]) -> Inbox:
    has_more = any(
        section.has_pages and len(matches) > section.most for section, matches in results
    )
    deduplicated = _first_of_each(
        (section, matches[: section.most]) for section, matches in results
    )
    numbers = [
        number
        for section, matches in deduplicated
        if _is_of_requests(section)
        for number, _ in matches
    ]
    rows = {row.number: row for row in listed_by_number(numbers)}
    pages = [
        Filled(section, section.rows([number for number, _ in matches]) if matches else [])
        if not _is_of_requests(section)
        else Filled(
            section,
            [
                row_of(
                    rows[number],
                    ask=section.sentence(rows[number], note or "", user),
                    action_label=section.action_label,
                )
                for number, note in matches
                if number in rows
            ],
        )
        for section, matches in deduplicated
    ]
    return Inbox([page for page in pages if page.requests], has_more)


def _first_of_each(
    results: Iterable[tuple[Section, list[Any]]],
) -> list[tuple[Section, list[tuple[int, str]]]]:
    """Keep each change request only in the first section that contains it."""
    seen_numbers: set[int] = set()
    unique = []
    for section, matches in results:
        if not _is_of_requests(section):
            unique.append((section, [(number, note) for number, note in matches]))
            continue
        unique.append(
            (section, [(number, note) for number, note in matches if number not in seen_numbers])
        )
        seen_numbers.update(number for number, _ in matches)
    return unique


def _is_of_requests(section: Section) -> bool:
    return section.row_template == REQUEST_ROW


def _parameters(user: User, page: int) -> dict[str, Any]:
    params: dict[str, Any] = {**visibility_parameters(user), "page": page}
    for section in known_sections():
        params |= section.parameters()
    return params
