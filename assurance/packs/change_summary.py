"""The change report in brief, for a pack's README, viewer, PDF and samples."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from django.utils.text import Truncator

from assurance.change_report.row import Person, ReportRow
from assurance.change_report.unwatched import UnwatchedEnvironment

CHANGE_REPORT_PATH: Final = "change_report.csv"
MAX_ROWS: Final = 100
_MAX_TEXT_LENGTH: Final = 600
_HEADER: Final = (
    "Change",
    "Service and version",
    "Authors",
    "Code review",
    "Approvers",
    "Tests",
    "Independent",
)


@dataclass
class ChangeSummary:
    """The totals and the newest rows. ``is_selection`` means that the scope is a set of change requests."""

    unwatched: Sequence[UnwatchedEnvironment] = ()
    is_selection: bool = False
    count: int = 0
    exception_count: int = 0
    outside_count: int = 0
    _exceptions: list[ReportRow] = field(default_factory=list)
    _others: list[ReportRow] = field(default_factory=list)

    def collect(self, rows: Iterable[ReportRow]) -> Iterator[ReportRow]:
        """Pass the rows through, in constant memory."""
        for row in rows:
            self.count += 1
            self.exception_count += bool(row.exceptions)
            self.outside_count += row.finding is not None
            group = self._exceptions if row.exceptions else self._others
            if len(group) < MAX_ROWS:
                group.append(row)
            yield row

    @property
    def totals(self) -> str:
        totals = f"Changes: {self.count:,}. With exceptions: {self.exception_count:,}."
        if self.is_selection:
            return f"{totals} Only selected change requests are covered, not changes made outside Gatehouse."
        outside = f"{self.outside_count:,}"
        if not all(gap.is_brief for gap in self.unwatched):
            outside = f"at least {outside}" if self.outside_count else "unknown"
        return (
            f"{totals} Made outside Gatehouse: {outside}. "
            f"Environments that were not always watched: {len(self.unwatched):,}."
        )

    @property
    def document(self) -> dict[str, Any]:
        rows = [*self._exceptions, *self._others][:MAX_ROWS]
        is_cut = max(self.count, len(self.unwatched)) > MAX_ROWS
        return {
            "totals": self.totals,
            "order": "Exceptions come first, and times are in UTC."
            + (f" At most {MAX_ROWS} changes and environments are shown." if is_cut else ""),
            "unwatched": [
                f"{gap.project}/{gap.environment}: {gap.message}"
                for gap in self.unwatched[:MAX_ROWS]
            ],
            "header": _HEADER,
            "rows": [_describe_row(row) for row in rows],
        }


def describe_sample(row: ReportRow) -> list[tuple[str, str]]:
    """Return the labels and values that a sample takes from the report."""
    facts = [
        ("Authors", _format_authors(row) or "none recorded"),
        ("Tests", row.tests.label.lower()),
        ("Code review", _format_review(row)),
        ("Approvers", _format_approvers(row)),
    ]
    if row.deployment is None:
        return [*facts, ("Independent", "not applicable (not deployed)")]
    return [
        *facts,
        ("Independent", row.independent.value),
        ("Exceptions", _format_remarks(row) or "none"),
    ]


def _format_cells(row: ReportRow) -> list[list[str]]:
    """Return the lines of each cell."""
    label = f"CR-{row.change_request}" if row.change_request else "No request"
    return [
        [label, f"{row.deployed_at:%Y-%m-%d %H:%M}", f"{row.kind}, {row.result}"],
        [f"{_shorten(row.service)} {row.version}", f"{row.project}/{row.environment}".rstrip("/")],
        [_format_authors(row)],
        [_format_review(row)],
        [_format_approvers(row)],
        [row.tests.label.lower()],
        [row.independent.value],
    ]


def _format_authors(row: ReportRow) -> str:
    mergers = row.merged_by and f"merged by {_join_names(row.merged_by)}"
    return "; ".join(filter(None, [_join_names(row.authors), mergers or ""]))


def _format_review(row: ReportRow) -> str:
    status = row.code_review.replace("_", " ")
    return f"{status} ({_join_names(row.reviewers)})" if row.reviewers else status


def _format_approvers(row: ReportRow) -> str:
    names = _shorten(", ".join(item.label for item in row.approvers)) or "none"
    return f"{names}; endorsed by {_join_names(row.confirmed_by)}" if row.confirmed_by else names


def _describe_row(row: ReportRow) -> dict[str, Any]:
    return {
        "cells": _format_cells(row),
        "exceptions": _format_exceptions(row),
        "notes": _format_notes(row),
    }


def _format_remarks(row: ReportRow) -> str:
    return f"{_format_exceptions(row)} {_format_notes(row)}".strip()


def _format_exceptions(row: ReportRow) -> str:
    return " ".join(f"{item.code.label}: {_shorten(item.message)}" for item in row.exceptions)


def _format_notes(row: ReportRow) -> str:
    return " ".join([*(f"Note: {note}" for note in row.notes), *row.corrections])


def _join_names(people: Iterable[Person]) -> str:
    return _shorten(", ".join(person.name for person in people))


def _shorten(text: str) -> str:
    return Truncator(" ".join(text.split())).chars(_MAX_TEXT_LENGTH)
