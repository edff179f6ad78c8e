"""Bulk export of the audit log, limited to the part that the user can read."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from itertools import cycle
from typing import Any, Final

from assurance.exports.bulk_export_sql import (
    COLUMNS,
    COPY_CSV_SQL,
    COPY_JSON_LINES_SQL,
    EVENT_BOUNDS_SQL,
    PLANNER_SETTINGS_SQL,
)
from assurance.exports.export import AuditLogExport, ExportChunks, start_export
from assurance.packs.errors import PackPermissionDenied
from assurance.packs.snapshot import DatabaseSnapshot, open_snapshot
from audit.audit_events import AuditEvent
from audit.entries.timestamps import format_utc
from audit.models import Tree
from audit.recording.log_subject import AuditLogSubject
from catalog.access.audit_log_readers import AuditScope, get_audit_scope

_BATCH_SIZE: Final = 5000
"""Leaves per query."""
_CELL: Final = re.compile(rb'(?:"[^"]*")+|[^,]+')
_UNQUOTED_SEPARATOR: Final = re.compile(rb'[^"]*[;\t]')


class BulkExportFormat(StrEnum):
    JSON_LINES = "jsonl"
    """Each entry's exact bytes, with its index and leaf hash."""
    TABLE = "csv"
    """RFC 4180, with spreadsheet formulas escaped."""


@dataclass(frozen=True, kw_only=True)
class BulkExportOptions:
    """The format and filters of a bulk export.

    Attributes:
        project: A project slug, or None for everything that the user can read.
        type: An event type, or None for all.
        since: The start of the period, inclusive.
        until: The end of the period, exclusive.
        after: Export only entries after this leaf index.
    """

    format: BulkExportFormat = BulkExportFormat.JSON_LINES
    project: str | None = None
    type: str | None = None
    since: datetime | None = None
    until: datetime | None = None
    after: int = -1


def export_audit_log(options: BulkExportOptions, *, by: Any) -> AuditLogExport:
    """Start an export of the matching sealed entries, in log order.

    Two connections read from one snapshot. Memory use does not grow with the log.

    Raises:
        PackPermissionDenied: The user cannot read the entries.
    """
    projects = _resolve_projects(options.project, get_audit_scope(by))
    size = Tree.objects.values_list("size", flat=True).get()
    return start_export(
        _iter_chunks(options, projects, size),
        AuditEvent.EXPORTED,
        of=AuditLogSubject(options.project),
        kind=str(options.format),
        by=by,
        size=size,
        asked={
            "project": options.project,
            "type": options.type,
            "since": options.since and format_utc(options.since),
            "until": options.until and format_utc(options.until),
            "after": options.after,
        },
    )


def _resolve_projects(project: str | None, reach: AuditScope) -> list[str] | None:
    if project is not None and reach.includes(project):
        return [project]
    if project is None and reach.is_global:
        return None
    if project is None and reach.projects:
        return list(reach.projects)
    raise PackPermissionDenied(
        "You do not have permission to read that part of the audit log. Ask a project "
        "administrator for a role that includes it."
    )


def _iter_chunks(options: BulkExportOptions, projects: list[str] | None, size: int) -> ExportChunks:
    if options.format == BulkExportFormat.TABLE:
        yield 0, (",".join(COLUMNS) + "\r\n").encode()
    for rows in filter(None, _iter_ranges(options, projects, size)):
        yield len(rows), _join_rows(options.format, rows)


def _iter_ranges(
    options: BulkExportOptions, projects: list[str] | None, size: int
) -> Iterator[list[bytes]]:
    """Yield the rows of each leaf range while PostgreSQL prepares the next two."""
    with open_snapshot() as primary, open_snapshot(primary) as secondary:
        for reader in (primary, secondary):
            reader.connection.execute(PLANNER_SETTINGS_SQL)
        readers = cycle((primary, secondary))
        for first, reader in zip(
            range(options.after + 1, size, _BATCH_SIZE), readers, strict=False
        ):
            rows = reader.finish_copy()
            _start_copy(reader, options, projects, range(first, min(first + _BATCH_SIZE, size)))
            yield rows
        yield next(readers).finish_copy()
        yield next(readers).finish_copy()


def _start_copy(
    reader: DatabaseSnapshot, options: BulkExportOptions, projects: list[str] | None, leaves: range
) -> None:
    parameters = {
        "first": leaves.start,
        "last": leaves.stop,
        "projects": projects,
        "type": options.type,
        "since": options.since,
        "until": options.until,
    }
    [(lowest, highest)] = reader.all(EVENT_BOUNDS_SQL, parameters)
    if lowest is not None:
        sql = COPY_CSV_SQL if options.format == BulkExportFormat.TABLE else COPY_JSON_LINES_SQL
        reader.start_copy(sql, {**parameters, "lowest": lowest, "highest": highest})


def _join_rows(file_format: BulkExportFormat, rows: Sequence[bytes]) -> bytes:
    chunk = b"".join(rows)
    if file_format == BulkExportFormat.JSON_LINES:
        return chunk
    if chunk.count(b"\n") == len(rows) and b";" not in chunk and b"\t" not in chunk:
        return chunk.replace(b"\n", b"\r\n")
    # Use RFC 4180 line endings, but leave line breaks inside cells unchanged.
    return b"".join(_quote_separators(row[:-1]) + b"\r\n" for row in rows)


def _quote_separators(row: bytes) -> bytes:
    """PostgreSQL leaves semicolons and tabs unquoted, and LibreOffice starts a new cell after them."""
    if b";" not in row and b"\t" not in row:
        return row
    return _CELL.sub(
        lambda cell: b'"%b"' % cell[0] if _UNQUOTED_SEPARATOR.match(cell[0]) else cell[0], row
    )
