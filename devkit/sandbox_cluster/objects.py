"""Helpers for API objects, which are plain JSON values."""

from typing import Any


def clone[Value](value: Value) -> Value:
    """Deep-copy a JSON value. This is several times faster than ``copy.deepcopy``."""
    copied: Any = value
    if isinstance(value, dict):
        copied = {name: clone(inner) for name, inner in value.items()}
    elif isinstance(value, list):
        copied = [clone(inner) for inner in value]
    result: Value = copied
    return result
