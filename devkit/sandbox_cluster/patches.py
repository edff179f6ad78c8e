"""JSON merge patch (RFC 7386) and Kubernetes' strategic merge patch."""

from typing import Any

from devkit.sandbox_cluster import schema
from devkit.sandbox_cluster.errors import bad_request
from devkit.sandbox_cluster.objects import clone

KubernetesObject = dict[str, Any]

_DIRECTIVE = "$patch"
_DELETE_FROM_LIST = "$deleteFromPrimitiveList/"
_IGNORED = ("$setElementOrder/", "$retainKeys")


def apply_merge_patch(live: Any, patch: Any) -> Any:
    """Apply a JSON merge patch: maps are merged, ``null`` deletes and other values replace."""
    if not isinstance(patch, dict):
        return clone(patch)
    merged = dict(live) if isinstance(live, dict) else {}
    for name, value in patch.items():
        if value is None:
            merged.pop(name, None)
        else:
            merged[name] = apply_merge_patch(merged.get(name), value)
    return merged


def apply_strategic_patch(live: Any, patch: Any) -> Any:
    """Apply a strategic merge patch, which also merges lists by their merge key."""
    if not isinstance(patch, dict):
        return clone(patch)
    if patch.get(_DIRECTIVE) == "replace":
        return {name: clone(inner) for name, inner in patch.items() if name != _DIRECTIVE}
    if patch.get(_DIRECTIVE) == "delete":
        return {}
    merged = dict(live) if isinstance(live, dict) else {}
    for name, value in patch.items():
        if not name.startswith((*_IGNORED, _DIRECTIVE)):
            _strategic_field(merged, name, value)
    return merged


def _strategic_field(merged: KubernetesObject, name: str, value: Any) -> None:
    if name.startswith(_DELETE_FROM_LIST):
        field = name.removeprefix(_DELETE_FROM_LIST)
        merged[field] = [element for element in merged.get(field) or [] if element not in value]
    elif value is None:
        merged.pop(name, None)
    elif isinstance(value, list):
        merged[name] = _strategic_list(merged.get(name) or [], value, name)
    else:
        merged[name] = apply_strategic_patch(merged.get(name), value)


def _strategic_list(live: list[Any], patch: list[Any], name: str) -> list[Any]:
    if name in schema.MERGED_SETS:
        return [*live, *(element for element in patch if element not in live)]
    key = schema.MERGE_KEYS.get(name)
    if key is None:
        return clone(patch)
    if any(element == {_DIRECTIVE: "replace"} for element in patch):
        return [clone(element) for element in patch if element != {_DIRECTIVE: "replace"}]
    merged = list(live)
    for item in patch:
        if not isinstance(item, dict) or key not in item:
            raise bad_request(f"map: {item} does not contain declared merge key: {key}")
        _merge_item(merged, item, key)
    return merged


def _merge_item(merged: list[Any], item: KubernetesObject, key: str) -> None:
    index = next((i for i, element in enumerate(merged) if element.get(key) == item[key]), None)
    if item.get(_DIRECTIVE) == "delete":
        if index is not None:
            del merged[index]
    elif index is None:
        merged.insert(0, apply_strategic_patch({}, item))
    else:
        merged[index] = apply_strategic_patch(merged[index], item)
