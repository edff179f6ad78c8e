"""The change report as CSV."""

import re
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, Final

from assurance.change_report.row import Person, ReportRow
from assurance.change_report.rows import BATCH_SIZE
from assurance.change_report.unwatched import UnwatchedEnvironment
from assurance.csv_text import format_csv_row
from audit.entries.timestamps import format_utc

COLUMNS: Final = (
    "change_request", "project", "environment", "service", "version", "deployed_at", "kind", "result",
    "reason", "tickets", "requested_by", "commit_count", "commits", "authors", "code_review", "reviewers",
    "pull_requests", "approvers", "confirmed_by", "tests", "independent", "exceptions", "exception_details",
    "notes", "deployment", "finding", "merged_by", "corrections", "exempt_commits",
)  # fmt: skip

_CONVERTIBLE: Final = re.compile(
    r"0\d+(\.\d+)?|\d{12,}|\d*\.(\d*0|\d{8,})|\d+(\.\d*)?e[+-]?\d+|\d+([-/:]\d+){1,2}|true|false",
    re.IGNORECASE,
)
"""What a spreadsheet would alter, such as the version 1.10 or the commit 1234e56."""


def iter_csv(rows: Iterable[ReportRow], unwatched: Iterable[UnwatchedEnvironment]) -> Iterator[str]:
    """Yield the file in chunks. The environments that were not watched follow the changes."""
    yield format_csv_row(COLUMNS)
    lines = (_format_cells(_get_cells(row)) for row in rows)
    while chunk := "".join(islice(lines, BATCH_SIZE)):
        yield chunk
    for gap in unwatched:
        cells = {"project": gap.project, "environment": gap.environment, "notes": gap.message}
        yield _format_cells({**cells, "kind": "not_watched"})


def _format_cells(cells: dict[str, Any]) -> str:
    return format_csv_row([cells.get(name) for name in COLUMNS])


def _get_cells(row: ReportRow) -> dict[str, Any]:
    return {name: getattr(row, name, None) for name in COLUMNS} | {
        "change_request": row.change_request and f"CR-{row.change_request}",
        "version": _keep_as_text(row.version),
        "reason": _keep_as_text(row.reason),
        "tickets": _keep_as_text(", ".join(row.tickets)),
        "commits": _keep_as_text(" ".join(row.commits)),
        "requested_by": row.requested_by.name if row.requested_by else "",
        "authors": _join_names(row.authors),
        "reviewers": _join_names(row.reviewers),
        "pull_requests": " ".join(row.pull_requests),
        "approvers": ", ".join(
            f"{item.label} ({format_utc(item.approved_at)})" for item in row.approvers
        ),
        "confirmed_by": _join_names(row.confirmed_by),
        "exceptions": " ".join(dict.fromkeys(item.code for item in row.exceptions)),
        "exception_details": " ".join(item.message for item in row.exceptions),
        "notes": " ".join(row.notes),
        "merged_by": _join_names(row.merged_by),
        "corrections": " ".join(row.corrections),
        "exempt_commits": _keep_as_text(" ".join(item["commit"] for item in row.exempt_commits)),
    }


def _keep_as_text(text: str) -> str:
    return f"'{text}" if _CONVERTIBLE.fullmatch(text) else text


def _join_names(people: Iterable[Person]) -> str:
    return ", ".join(row.name if row.pseudonym else f"{row.name} (no account)" for row in people)
