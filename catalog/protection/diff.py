"""Build the field-by-field diff that the second person reviews."""

import json
from collections.abc import Iterator, Mapping
from typing import Any

FieldPath = tuple[str, ...]


def build_diff(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[dict[str, str | None]]:
    """Return ``{field, before, after}`` for every value in either state; None means absent."""
    old, new = dict(_flatten(before, ())), dict(_flatten(after, ()))
    # An emptied list shows as its removed items, not also as an added "[]".
    parents = {path[:length] for path in old | new for length in range(len(path))}
    return [
        {"field": " / ".join(path), "before": old.get(path), "after": new.get(path)}
        for path in old | new
        if path not in parents or old.get(path, new.get(path)) not in {"[]", "{}"}
    ]


def _flatten(value: Any, path: FieldPath) -> Iterator[tuple[FieldPath, str]]:
    children = _index_by_name(value) or value
    if isinstance(children, Mapping) and (children or not path):
        for key, child in children.items():
            yield from _flatten(child, (*path, str(key)))
    elif isinstance(value, str):
        yield path, value
    elif value is not None:
        yield path, json.dumps(value, ensure_ascii=False, sort_keys=True, default=str)


def _index_by_name(value: Any) -> dict[str, Any]:
    """Index a list of uniquely named objects, such as gates, so that each is compared with its namesake."""
    if not isinstance(value, list):
        return {}
    named = {
        str(item["name"]): {key: child for key, child in item.items() if key != "name"}
        for item in value
        if isinstance(item, Mapping) and "name" in item
    }
    return named if len(named) == len(value) else {}
