"""The nesting limit for entries. JSON parsers fail at different depths."""

from collections.abc import Iterable
from typing import Any, Final

DEEPEST: Final = 64
"""Levels of nested lists and objects."""


def is_too_deep(value: Any) -> bool:
    """Return whether the value exceeds the nesting limit."""
    level = [value]
    for _ in range(DEEPEST):
        level = [inner for item in level for inner in _inside(item)]
        if not level:
            return False
    return any(isinstance(item, dict | list) for item in level)


def _inside(value: Any) -> Iterable[Any]:
    match value:
        case dict():
            return value.values()
        case list():
            return value
        case _:
            return ()
