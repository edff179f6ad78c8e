"""SQL for bulk exports. PostgreSQL formats each line completely."""

import re
from typing import Final

from assurance.csv_text import FORMULA_PREFIX_CHARACTERS, WHITESPACE_CHARACTERS

# Canonical JSON escapes control characters, so neither of these can occur in a line.
_RAW_COPY_OPTIONS: Final = r"FORMAT csv, DELIMITER E'\x02', QUOTE E'\x01'"
_CSV_COPY_OPTIONS: Final = "FORMAT csv"

_LINE: Final = """
'{"entry":' || convert_from(e.entry, 'UTF8') || ',"index":' || l.idx || ',"leaf_hash":"'
    || encode(l.leaf_hash, 'hex') || '"}'
"""
_CELLS: Final = {
    "leaf_index": "l.idx",
    "event": "e.uid",
    # Slice the time out of {"at":"2026-11-20T12:00:00.123456Z", … Formatting it takes four times as
    # long.
    "at": "encode(substring(e.entry FROM 8 FOR 27), 'escape')",
    "stream": "e.stream",
    "number": "e.stream_seq",
    "type": "e.type",
    "outcome": "e.facts ->> 'outcome'",
    "actor": "e.actor",
    "actor_kind": "e.facts #>> '{actor,kind}'",
    "project": "e.project",
    "object_type": "e.facts #>> '{object,type}'",
    "object_id": "e.facts #>> '{object,id}'",
    "object": "e.facts #>> '{object,label}'",
    "channel": "e.facts #>> '{source,channel}'",
    "db_user": "e.db_user",
    "leaf_hash": "encode(l.leaf_hash, 'hex')",
}
COLUMNS: Final = tuple(_CELLS)
_SAFE_COLUMNS: Final = frozenset({"leaf_index", "event", "at", "number", "leaf_hash"})
"""Numbers, timestamps and hashes, which cannot contain a formula."""

_ESCAPE_CHAR: Final = "'"
_SAFE_RANGE: Final = (ord("A"), ord("~"))
"""No formula starts with a character in this range, so most cells need only one comparison."""
_ALWAYS_ESCAPED: Final = ", ".join(
    str(ord(character)) for character in f"{FORMULA_PREFIX_CHARACTERS}\t\r\n"
)
_MAYBE_ESCAPED: Final = ", ".join(str(ord(character)) for character in f"{_ESCAPE_CHAR} \u00a0")
_FORMULA: Final = (
    rf"^'*([{WHITESPACE_CHARACTERS}]*[{re.escape(FORMULA_PREFIX_CHARACTERS)}]|[\t\r\n])".replace(
        "'", "''"
    )
)

PLANNER_SETTINGS_SQL: Final = "SET LOCAL enable_nestloop = off; SET LOCAL enable_indexscan = off"
"""Adjacent leaves have adjacent events, so one scan is faster than 5,000 index lookups."""

EVENT_BOUNDS_SQL: Final = """
SELECT min(event_id), max(event_id) FROM audit_leaf WHERE idx >= %(first)s AND idx < %(last)s
"""
"""The lowest and highest event ID in a range of leaves. NULL if the range is empty."""

# Export one range of leaves at a time to bound the memory for sorting and for the result.
_FROM_RANGE_SQL: Final = """
    FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id
    WHERE l.idx >= %(first)s AND l.idx < %(last)s AND e.id BETWEEN %(lowest)s AND %(highest)s
      AND (%(projects)s::text[] IS NULL OR e.project = ANY(%(projects)s))
      AND (%(type)s::text IS NULL OR e.type = %(type)s)
      AND (%(since)s::timestamptz IS NULL OR e.recorded_at >= %(since)s)
      AND (%(until)s::timestamptz IS NULL OR e.recorded_at < %(until)s)
    ORDER BY l.idx
"""


def _escape_formula_sql(name: str) -> str:
    """Return SQL that escapes formulas in a cell the same way as ``assurance.csv_text``."""
    if name in _SAFE_COLUMNS:
        return name
    first, last = _SAFE_RANGE
    return (
        f"CASE WHEN ascii({name}) BETWEEN {first} AND {last} THEN {name}"
        f" WHEN ascii({name}) IN ({_ALWAYS_ESCAPED}) OR (ascii({name}) IN ({_MAYBE_ESCAPED}) "
        f"AND {name} ~ '{_FORMULA}')"
        f" THEN chr({ord(_ESCAPE_CHAR)}) || {name} ELSE {name} END"
    )


_ALIASED_CELLS: Final = ", ".join(f"{value} AS {name}" for name, value in _CELLS.items())
_ESCAPED_CELLS: Final = ", ".join(map(_escape_formula_sql, COLUMNS))

COPY_JSON_LINES_SQL: Final = (
    f"COPY (SELECT {_LINE} {_FROM_RANGE_SQL}) TO STDOUT ({_RAW_COPY_OPTIONS})"
)
# OFFSET 0 stops PostgreSQL from inlining the subquery, so each cell is extracted only once.
COPY_CSV_SQL: Final = (
    f"COPY (SELECT {_ESCAPED_CELLS} FROM (SELECT {_ALIASED_CELLS} {_FROM_RANGE_SQL} OFFSET 0) AS cell)"  # noqa: S608 -- constants
    f" TO STDOUT ({_CSV_COPY_OPTIONS})"
)
