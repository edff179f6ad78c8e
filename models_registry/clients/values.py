"""Convert the untrusted JSON values in registry responses. Values of the wrong type are dropped."""

import hashlib
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import orjson


def get_object(row: object, *path: str) -> Mapping[str, Any]:
    """Return the object at a path of keys, or an empty one."""
    for key in path:
        row = row.get(key) if isinstance(row, Mapping) else None
    return row if isinstance(row, Mapping) else {}


def get_object_list(document: Mapping[str, Any], key: str) -> list[dict[str, Any]]:
    """Return the list of objects under a key, which may be omitted if the list is empty."""
    rows = document.get(key)
    return [row for row in rows if isinstance(row, dict)] if isinstance(rows, list) else []


def parse_embedded_object(value: object) -> Mapping[str, Any]:
    """Parse a string that contains a JSON object. Anything else gives an empty object."""
    try:
        return get_object(orjson.loads(value)) if isinstance(value, str) else {}
    except orjson.JSONDecodeError:
        return {}


def to_text(value: object) -> str:
    """Convert a value to a string that PostgreSQL can store. None becomes empty, other types JSON."""
    if value is None:
        return ""
    string = value if isinstance(value, str) else orjson.dumps(value).decode()
    return string.replace("\x00", "�")


def to_int(value: object) -> int | None:
    """Parse an integer that is encoded as a number or string."""
    if isinstance(value, bool):
        return None
    try:
        number = int(value) if isinstance(value, int | str | float) else None
    except ValueError, OverflowError:
        return None
    return number if number is not None and abs(number) < 2**63 else None


def to_time(value: object) -> datetime | None:
    """Parse an ISO 8601 time. Without an offset, it is UTC."""
    try:
        time = value if isinstance(value, datetime) else datetime.fromisoformat(to_text(value))
        return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    except ValueError, OverflowError:
        return None


def compute_fingerprint(value: object) -> str:
    options = orjson.OPT_SORT_KEYS | orjson.OPT_NON_STR_KEYS
    return hashlib.blake2b(orjson.dumps(value, option=options), digest_size=16).hexdigest()
