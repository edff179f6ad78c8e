"""Parsing audit log entries and checking their canonical form."""

from __future__ import annotations

import json
import re
from typing import Any

from audit.verify.src.errors import CheckFailed
from audit.verify.src.parsing import _parse_safe_int, _reject_float

_TAIL = re.compile(
    rb'"id":"([0-9a-f-]{36})","s":"((?:[^"\\]|\\.){1,2000})","seq":([1-9][0-9]{0,18}),"v":1\}'
)
_HEAD = re.compile(
    rb'\{"at":"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}Z","body":\{'
)
_ENTRY_FIELDS = {"at", "body", "db", "id", "s", "seq", "v"}
_ENTRY_DECODER = json.JSONDecoder(
    parse_float=_reject_float, parse_int=_parse_safe_int, parse_constant=_reject_float
)
_CANONICAL_ENCODER = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def parse_entry(raw: bytes) -> dict[str, Any]:
    """Parse an entry and check that it is canonical, and therefore unambiguous."""
    try:
        entry = _ENTRY_DECODER.decode(raw.decode())
        canonical = _CANONICAL_ENCODER.encode(entry)
    except (ValueError, RecursionError) as error:
        raise CheckFailed(f"An entry is not valid JSON: {error!r:.120}.") from error
    if not isinstance(entry, dict) or entry.keys() != _ENTRY_FIELDS or entry["v"] != 1:
        raise CheckFailed("An entry has missing or unexpected fields.")
    if canonical.encode("utf-8", "surrogatepass") != raw:
        raise CheckFailed(f"The entry {entry['id']!r:.40} is not canonical JSON (RFC 8785).")
    if not isinstance(entry["body"], dict) or not isinstance(entry["seq"], int):
        raise CheckFailed(f"The entry {entry['id']!r:.40} has no body.")
    return entry


def _check_canonical(number: int, entry: bytes) -> None:
    try:
        parse_entry(entry)
    except CheckFailed as error:
        raise CheckFailed(f"Entry {number}: {error}") from None


def _match_entry_tail(entry: bytes) -> re.Match[bytes] | None:
    """Match the fields at an entry's end. Quotes in strings are escaped, so the last ID is the entry's."""
    start = entry.rfind(b'"id":"')
    return None if start < 0 else _TAIL.fullmatch(entry, start)
