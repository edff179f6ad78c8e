"""Bulk export of the audit log, limited to the part that the user can read."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from itertools import cycle
from typing import Any, Final

from assurance.exports.export import Export, Lines, begin
from assurance.exports.whole_log_statements import BOUNDS, COLUMNS, JSON_LINES, PREPARE, TABLE
from assurance.packs.errors import PackNotAllowed
from assurance.packs.snapshot import Snapshot, snapshot
from audit.audit_events import AuditEvent
from audit.models import Tree
from audit.the_log import TheLog
from audit.times import in_utc
from catalog.log_readers import Reach, reach_of

_LEAVES: Final = 5000
"""Leaves per query."""


class Format(StrEnum):
    JSON_LINES = "jsonl"
    """Each entry's exact bytes, with its index and leaf hash."""
    TABLE = "csv"
    """RFC 4180, with spreadsheet formulas escaped."""


@dataclass(frozen=True, kw_only=True)
class Wanted:
    """The format and filters of a bulk export.

    Attributes:
        project: A project slug, or None for everything that the user can read.
        type: An event type, or None for all.
        since: The start of the period, inclusive.
        until: The end of the period, exclusive.
        after: Export only entries after this leaf index.
    """

    format: Format = Format.JSON_LINES
    project: str | None = None
    type: str | None = None
    since: datetime | None = None
    until: datetime | None = None
    after: int = -1


def export(options: Wanted, *, by: Any) -> Export:
    """Start an export of the matching sealed entries, in log order.

    Two connections read from one snapshot. Memory use does not grow with the log.

    Raises:
        PackNotAllowed: The user cannot read the entries.
    """
    projects = _projects(options.project, reach_of(by))
    size = Tree.objects.values_list("size", flat=True).get()
    return begin(
        _pieces(options, projects, size),
        AuditEvent.EXPORTED,
        of=TheLog(options.project),
        kind=str(options.format),
        by=by,
        size=size,
        asked={
            "project": options.project,
            "type": options.type,
            "since": options.since and in_utc(options.since),
            "until": options.until and in_utc(options.until),
            "after": options.after,
        },
    )


def _projects(project: str | None, reach: Reach) -> list[str] | None:
    if project is not None and reach.includes(project):
        return [project]
    if project is None and reach.whole:
        return None
    if project is None and reach.projects:
        return list(reach.projects)
    raise PackNotAllowed(
        "You do not have permission to read that part of the audit log. Ask a project "
        "administrator for a role that includes it."
    )


def _pieces(options: Wanted, projects: list[str] | None, size: int) -> Lines:
    if options.format == Format.TABLE:
        yield 0, (",".join(COLUMNS) + "\r\n").encode()
    for rows in filter(None, _ranges(options, projects, size)):
        yield len(rows), _piece(options.format, rows)


def _ranges(options: Wanted, projects: list[str] | None, size: int) -> Iterator[list[bytes]]:
    """Yield the rows of each leaf range while PostgreSQL prepares the next two."""
    with snapshot() as primary, snapshot(primary) as secondary:
        for reader in (primary, secondary):
            reader.connection.execute(PREPARE)
        readers = cycle((primary, secondary))
        for first, reader in zip(range(options.after + 1, size, _LEAVES), readers, strict=False):
            rows = reader.copied()
            _ask(reader, options, projects, range(first, min(first + _LEAVES, size)))
            yield rows
        yield next(readers).copied()
        yield next(readers).copied()


def _ask(reader: Snapshot, options: Wanted, projects: list[str] | None, leaves: range) -> None:
    parameters = {
        "first": leaves.start,
        "last": leaves.stop,
        "projects": projects,
        "type": options.type,
        "since": options.since,
        "until": options.until,
    }
    [(lowest, highest)] = reader.all(BOUNDS, parameters)
    if lowest is not None:
        sql = TABLE if options.format == Format.TABLE else JSON_LINES
        reader.ask_for_copy(sql, {**parameters, "lowest": lowest, "highest": highest})


def _piece(file_format: Format, rows: Sequence[bytes]) -> bytes:
    chunk = b"".join(rows)
    if file_format == Format.JSON_LINES:
        return chunk
    # Use RFC 4180 line endings, but leave line breaks inside cells unchanged.
    if chunk.count(b"\n") == len(rows):
        return chunk.replace(b"\n", b"\r\n")
    return b"".join(row[:-1] + b"\r\n" for row in rows)
