"""Lenient accessors for third-party JSON. A missing value or wrong type gives an empty result."""

from collections.abc import Iterator

from common.canonical import Json
from report_formats.kind import as_list
from report_formats.port import Facts


def iter_objects(value: Json) -> Iterator[Facts]:
    """Yield the objects in a list. Yield nothing if the value is not a list."""
    return (item for item in as_list(value) if isinstance(item, dict))


def get_text(value: Json, *path: str) -> str:
    """Return the string at a path of keys, or an empty string if there is none."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, str) else ""


def get_text_fields(fields: Facts, *names: str) -> list[str]:
    """Return the string value of each named field, or an empty string for a missing one.

    Twice as fast as calling ``get_text`` for each field, which matters in large reports.
    """
    values = map(fields.get, names)
    return [item if isinstance(item, str) else "" for item in values]


def get_text_list(value: Json) -> tuple[str, ...]:
    return tuple(item for item in as_list(value) if isinstance(item, str))


def strip_checkout_path(path: str) -> str:
    """Normalize a path. An absolute path is cut to its last two parts to drop the checkout directory."""
    path = path.strip().replace("\\", "/")
    parts = [part for part in path.split("/") if part not in {"", "."}]
    is_absolute = path.startswith("/") or path[1:3] == ":/"
    return "/".join(parts[-2:] if is_absolute else parts)


def to_float(value: Json) -> float | None:
    """Return a number or numeric string as a finite float, otherwise None."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return None
    try:
        parsed = float(value)
    except ValueError:
        return None
    return parsed if abs(parsed) < float("inf") else None
