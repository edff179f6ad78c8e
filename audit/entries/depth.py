"""The nesting limit for entries. JSON parsers fail at different depths."""

from collections.abc import Iterable
from typing import Any, Final

MAX_NESTING_DEPTH: Final = 64
"""Levels of nested lists and objects."""


def is_too_deep(value: Any) -> bool:
    """Return whether the value exceeds the nesting limit."""
    level = [value]
    for _ in range(MAX_NESTING_DEPTH):
        level = [inner for item in level for inner in _get_children(item)]
        if not level:
            return False
    return any(isinstance(item, dict | list) for item in level)


def _get_children(value: Any) -> Iterable[Any]:
    match value:
        case dict():
            return value.values()
        case list():
            return value
        case _:
            return ()
