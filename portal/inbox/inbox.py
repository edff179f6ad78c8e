"""Read the inbox: one statement for all sections, and one for what their rows show."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

from catalog.models import User
from catalog.statement import rows_of
from catalog.visibility import visibility_parameters
from portal.inbox.registry import known_sections
from portal.inbox.section import MINE, REQUEST_ROW, Section
from releases.rows import listed_by_number, row_of

# One more than is shown says whether there are more.
_CHOSEN: Final = """(
    SELECT json_agg(json_build_array(number, about)) FROM (
        SELECT cr.number, {about} AS about {visible}
        ORDER BY {order} LIMIT {most} + 1 OFFSET %(page)s::int * {most}
    ) AS chosen
)"""


@dataclass(frozen=True)
class Filled:
    """A section with what stands in it on this page."""

    section: Section
    requests: list[Any]
    """``RequestRow``s, or what the section reads by itself."""


@dataclass(frozen=True)
class Inbox:
    """One page of somebody's inbox; sections without anything are left out."""

    sections: list[Filled]
    has_more: bool


def count_waiting_for(reader: User) -> int:
    """Return how many things the reader has to do; shown on every page."""
    counts = [f"(SELECT count(*) {each.visible})" for each in known_sections() if each.waits]
    [(count,)] = rows_of(f"WITH {MINE} SELECT {' + '.join(counts)}", _parameters(reader, 0))
    return int(count)


def read_inbox(reader: User, page: int) -> Inbox:
    """Return a page, the first being 0; two queries for any number of sections."""
    sections = [each for each in known_sections() if each.has_pages or page == 0]
    chosen = [
        _CHOSEN.format(about=each.about, visible=each.visible, order=each.order, most=each.most)
        for each in sections
    ]
    [found] = rows_of(f"WITH {MINE} SELECT {', '.join(chosen)}", _parameters(reader, page))
    return _filled(reader, list(zip(sections, (each or [] for each in found), strict=True)))


def _filled(reader: User, found: list[tuple[Section, list[Any]]]) -> Inbox:
    has_more = any(each.has_pages and len(chosen) > each.most for each, chosen in found)
    shown = _first_of_each((each, chosen[: each.most]) for each, chosen in found)
    numbers = [
        number for section, chosen in shown if _is_of_requests(section) for number, _ in chosen
    ]
    rows = {row.number: row for row in listed_by_number(numbers)}
    filled = [
        Filled(section, section.rows([number for number, _ in chosen]) if chosen else [])
        if not _is_of_requests(section)
        else Filled(
            section,
            [
                row_of(
                    rows[number],
                    ask=section.sentence(rows[number], about or "", reader),
                    action_label=section.action_label,
                )
                for number, about in chosen
                if number in rows
            ],
        )
        for section, chosen in shown
    ]
    return Inbox([each for each in filled if each.requests], has_more)


def _first_of_each(
    found: Iterable[tuple[Section, list[Any]]],
) -> list[tuple[Section, list[tuple[int, str]]]]:
    """Leave each change request in the first section that has it."""
    seen: set[int] = set()
    left = []
    for section, chosen in found:
        if not _is_of_requests(section):
            left.append((section, [(number, about) for number, about in chosen]))
            continue
        left.append((section, [(number, about) for number, about in chosen if number not in seen]))
        seen.update(number for number, _ in chosen)
    return left


def _is_of_requests(section: Section) -> bool:
    return section.row_template == REQUEST_ROW


def _parameters(reader: User, page: int) -> dict[str, Any]:
    own: dict[str, Any] = {**visibility_parameters(reader), "page": page}
    for each in known_sections():
        own |= each.parameters()
    return own
