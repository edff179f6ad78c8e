"""Parsing audit log entries and checking their canonical form."""

from __future__ import annotations

import json
import re
from typing import Any

from audit.verify.src.errors import Refused
from audit.verify.src.parsing import _exact_int, _refuse_float

_TAIL = re.compile(
    rb'"id":"([0-9a-f-]{36})","s":"((?:[^"\\]|\\.){1,2000})","seq":([1-9][0-9]{0,18}),"v":1\}'
)
_HEAD = re.compile(
    rb'\{"at":"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}Z","body":\{'
)
_MEMBERS = {"at", "body", "db", "id", "s", "seq", "v"}
_ENTRIES = json.JSONDecoder(
    parse_float=_refuse_float, parse_int=_exact_int, parse_constant=_refuse_float
)
_CANONICAL = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def entry_of(raw: bytes) -> dict[str, Any]:
    """Parse an entry and check that it is canonical, and therefore unambiguous."""
    try:
        entry = _ENTRIES.decode(raw.decode())
        canonical = _CANONICAL.encode(entry)
    except (ValueError, RecursionError) as error:
        raise Refused(f"An entry is not valid JSON: {error!r:.120}.") from error
    if not isinstance(entry, dict) or entry.keys() != _MEMBERS or entry["v"] != 1:
        raise Refused("An entry has missing or unexpected fields.")
    if canonical.encode("utf-8", "surrogatepass") != raw:
        raise Refused(f"The entry {entry['id']!r:.40} is not canonical JSON (RFC 8785).")
    if not isinstance(entry["body"], dict) or not isinstance(entry["seq"], int):
        raise Refused(f"The entry {entry['id']!r:.40} has no body.")
    return entry


def _require_form(number: int, entry: bytes) -> None:
    try:
        entry_of(entry)
    except Refused as error:
        raise Refused(f"Entry {number}: {error}") from None


def _tail_of(entry: bytes) -> re.Match[bytes] | None:
    """Match the fields at an entry's end. Quotes in strings are escaped, so the last ID is the entry's."""
    start = entry.rfind(b'"id":"')
    return None if start < 0 else _TAIL.fullmatch(entry, start)
