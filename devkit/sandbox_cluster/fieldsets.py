"""Flatten objects into field paths, and convert sets of paths to and from ``fieldsV1``.

A path is a tuple of steps: ``("f", name)`` for a map field, ``("k", keys)`` for a list-map item and
``("v", value)`` for a set element.
"""

import json
from collections.abc import Iterable
from typing import Any

from devkit.sandbox_cluster import schema

KubernetesObject = dict[str, Any]
FieldPathSegment = tuple[str, Any]
FieldPath = tuple[FieldPathSegment, ...]
FlatFields = dict[FieldPath, Any]

ITEM = object()
"""Placeholder value for a list-map item. The item's fields have their own paths."""

_SERVER_OWNED = frozenset(
    {
        "creationTimestamp",
        "generation",
        "managedFields",
        "name",
        "namespace",
        "resourceVersion",
        "selfLink",
        "uid",
        "deletionTimestamp",
        "deletionGracePeriodSeconds",
    }
)


def flatten(body: KubernetesObject, *, custom: bool) -> FlatFields:
    """Return an object's ownable paths and their values.

    Fields that the server sets, such as the name, UID and resource version, have no owner and are
    omitted.
    """
    flat: FlatFields = {}
    for name, value in body.items():
        if name in {"apiVersion", "kind"}:
            continue
        if name == "metadata":
            owned = {k: v for k, v in value.items() if k not in _SERVER_OWNED}
            for key, inner in owned.items():
                _flatten(inner, (("f", "metadata"), ("f", key)), ("metadata", key), flat, custom)
        else:
            _flatten(value, (("f", name),), (name,), flat, custom)
    return flat


def _flatten(
    value: Any,
    path: FieldPath,
    names: tuple[str, ...],
    flat: FlatFields,
    custom: bool,  # noqa: FBT001 -- recursion
) -> None:
    if isinstance(value, dict) and value and not schema.is_atomic_map(names, custom=custom):
        for name, inner in value.items():
            _flatten(inner, (*path, ("f", name)), (*names, name), flat, custom)
    elif isinstance(value, list) and value:
        _flatten_list(value, path, names, flat, custom)
    else:
        flat[path] = value


def _flatten_list(
    value: list[Any],
    path: FieldPath,
    names: tuple[str, ...],
    flat: FlatFields,
    custom: bool,  # noqa: FBT001 -- recursion
) -> None:
    kind, keys = schema.list_kind(names, custom=custom)
    if kind == schema.ATOMIC:
        flat[path] = value
    elif kind == schema.SET:
        for element in value:
            flat[(*path, ("v", element))] = element
    else:
        for item in value:
            child_path = (*path, ("k", schema.item_key(item, keys)))
            flat[child_path] = ITEM
            for name, inner in item.items():
                _flatten(inner, (*child_path, ("f", name)), (*names, name), flat, custom)


def encode(paths: Iterable[FieldPath]) -> KubernetesObject:
    """Encode a set of paths as ``fieldsV1``."""
    root: KubernetesObject = {}
    for path in sorted(paths, key=_sort_key):
        node = root
        for step in path:
            node = node.setdefault(_encode_step(step), {})
        node["."] = {}
    return _without_leaf_dots(root)


def _without_leaf_dots(node: KubernetesObject) -> KubernetesObject:
    """Replace each leaf, ``{".": {}}``, with ``{}``."""
    return {
        name: {} if set(inner) == {"."} else _without_leaf_dots(inner)
        for name, inner in node.items()
    }


def decode(fields: KubernetesObject) -> frozenset[FieldPath]:
    """Decode ``fieldsV1`` into a set of paths."""
    paths: set[FieldPath] = set()
    _decode(fields, (), paths)
    return frozenset(paths)


def _decode(node: KubernetesObject, path: FieldPath, paths: set[FieldPath]) -> None:
    for name, inner in node.items():
        if name == ".":
            paths.add(path)
            continue
        child_path = (*path, _decode_step(name))
        if inner:
            _decode(inner, child_path, paths)
        else:
            paths.add(child_path)


def _encode_step(step: FieldPathSegment) -> str:
    kind, value = step
    if kind == "f":
        return f"f:{value}"
    if kind == "k":
        return "k:" + json.dumps(dict(value), separators=(",", ":"))
    return "v:" + json.dumps(value)


def _decode_step(text: str) -> FieldPathSegment:
    kind, _, value = text.partition(":")
    if kind == "f":
        return ("f", value)
    if kind == "k":
        return ("k", tuple(sorted(json.loads(value).items())))
    return ("v", json.loads(value))


def _sort_key(path: FieldPath) -> list[tuple[str, str]]:
    return [(kind, value if kind == "f" else json.dumps(value)) for kind, value in path]


def sort_paths(paths: Iterable[FieldPath]) -> list[FieldPath]:
    return sorted(paths, key=_sort_key)


def format_path(path: FieldPath) -> str:
    """Format a path as conflict messages do: ``.spec.containers[name="api"].image``."""
    return "".join(_format_step(step) for step in path)


def _format_step(step: FieldPathSegment) -> str:
    kind, value = step
    if kind == "f":
        return f".{value}"
    if kind == "k":
        return "[" + ",".join(f"{key}={json.dumps(key_value)}" for key, key_value in value) + "]"
    return f"[={json.dumps(value)}]"
