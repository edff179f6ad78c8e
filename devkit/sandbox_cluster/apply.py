"""Server-side apply: merge a field manager's configuration into an object and detect conflicts.

Follows ``structured-merge-diff``: merge by schema, compare with the live object, and report a
conflict if another manager owns a changed field. Then remove the fields that this manager no longer
applies and no other manager owns.
"""

import copy
from dataclasses import dataclass
from typing import Any

from devkit.sandbox_cluster import errors, fieldsets, schema
from devkit.sandbox_cluster.fieldsets import FieldPath, FlatFields, flatten
from devkit.sandbox_cluster.managed_fields import APPLY, FieldManager, ManagedFields
from devkit.sandbox_cluster.objects import clone

KubernetesObject = dict[str, Any]


@dataclass(frozen=True)
class ApplyOptions:
    """The field manager, API version and flags of an apply request."""

    manager: str
    api_version: str
    force: bool = False
    custom: bool = False
    subresource: str = ""


def apply(
    live: KubernetesObject | None, body: KubernetesObject, options: ApplyOptions
) -> KubernetesObject:
    """Return the object with ``body`` applied. Raise 409 if another manager owns a changed field."""
    manager = FieldManager(APPLY, options.manager, options.subresource)
    api_version, custom = options.api_version, options.custom
    body = without_nulls(body)
    applied = frozenset(flatten(body, custom=custom))
    if live is None:
        created: dict[str, Any] = clone(body)
        managers = ManagedFields()
        managers.set(manager, applied)
        managers.write(created, api_version)
        return created

    managers = ManagedFields.from_object(live)
    old = flatten(live, custom=custom)
    merged: KubernetesObject = _merge(live, body, (), custom)
    new = flatten(merged, custom=custom)
    conflicts = _find_conflicts(managers, manager, old, new)
    if conflicts and not options.force:
        raise _build_conflict_error(conflicts, api_version)
    for other, paths in conflicts.items():
        managers.set(other, managers.owned[other] - paths)

    owned = managers.owned.get(manager, frozenset())
    dropped = owned - applied
    managers.set(manager, applied)
    # Process list items before their fields, so that an item that remains keeps its key fields.
    for path in sorted(dropped, key=len):
        if (
            not _is_key(path)
            and not managers.is_owned_by_others(manager, path)
            and not _has_path_under(applied, path)
        ):
            _remove(merged, path)
    final = flatten(merged, custom=custom)
    managers.remove_paths(frozenset(old) - frozenset(final))
    if final != old or owned != applied:
        managers.record_write(manager)
    managers.write(merged, api_version)
    return merged


def _is_key(path: FieldPath) -> bool:
    """Return whether the path points to a key field of a list item."""
    if len(path) < 2:  # noqa: PLR2004 -- an item and its field
        return False
    (kind, keys), (_, name) = path[-2:]
    return kind == "k" and name in dict(keys)


def _has_path_under(paths: frozenset[FieldPath], path: FieldPath) -> bool:
    return any(candidate[: len(path)] == path for candidate in paths)


def _find_conflicts(
    managers: ManagedFields, manager: FieldManager, old: FlatFields, new: FlatFields
) -> dict[FieldManager, frozenset[FieldPath]]:
    changed = frozenset(path for path in new if path not in old or old[path] != new[path])
    overlaps = {
        other: owned & changed for other, owned in managers.owned.items() if other != manager
    }
    return {other: paths for other, paths in sorted(overlaps.items()) if paths}


def _build_conflict_error(
    conflicts: dict[FieldManager, frozenset[FieldPath]], api_version: str
) -> errors.StatusError:
    manager_names = {manager: manager.describe(api_version) for manager in conflicts}
    causes = [
        errors.StatusCause(
            "FieldManagerConflict",
            f"conflict with {manager_names[manager]}",
            fieldsets.format_path(path),
        )
        for manager, paths in conflicts.items()
        for path in fieldsets.sort_paths(paths)
    ]
    if len(causes) == 1:
        cause = causes[0]
        message = f"Apply failed with 1 conflict: {cause.message}: {cause.field}"
        return errors.apply_conflict(message, causes)
    lines = []
    for manager, paths in conflicts.items():
        lines.append(f"conflicts with {manager_names[manager]}:")
        lines.extend(f"- {fieldsets.format_path(path)}" for path in fieldsets.sort_paths(paths))
    message = f"Apply failed with {len(causes)} conflicts: " + "\n".join(lines)
    return errors.apply_conflict(message, causes)


def without_nulls(value: Any) -> Any:
    """Remove ``null`` values, which the API treats as omitted."""
    if isinstance(value, dict):
        return {name: without_nulls(inner) for name, inner in value.items() if inner is not None}
    if isinstance(value, list):
        return [without_nulls(inner) for inner in value if inner is not None]
    return value


def _merge(live: Any, body: Any, names: tuple[str, ...], custom: bool) -> Any:  # noqa: FBT001 -- recursion
    if isinstance(live, dict) and isinstance(body, dict):
        if schema.is_atomic_map(names, custom=custom):
            return clone(body)
        merged = dict(live)
        for name, value in body.items():
            merged[name] = _merge(live.get(name), value, (*names, name), custom)
        return merged
    if isinstance(live, list) and isinstance(body, list):
        return _merge_lists(live, body, names, custom)
    return clone(body)


def _merge_lists(live: list[Any], body: list[Any], names: tuple[str, ...], custom: bool) -> Any:  # noqa: FBT001 -- recursion
    kind, keys = schema.list_kind(names, custom=custom)
    if kind == schema.ATOMIC:
        return clone(body)
    if kind == schema.SET:
        return [*live, *(element for element in body if element not in live)]
    applied_items = {schema.item_key(item, keys): item for item in body}
    merged = []
    for item in live:
        applied_item = applied_items.pop(schema.item_key(item, keys), None)
        merged.append(item if applied_item is None else _merge(item, applied_item, names, custom))
    return [*merged, *clone(list(applied_items.values()))]


def _remove(body: KubernetesObject, path: FieldPath) -> None:
    """Remove the value at ``path`` and any maps that become empty."""
    parents: list[tuple[Any, Any]] = []
    node: Any = body
    for step in path:
        position = _resolve_step(node, step)
        if position is None:
            return
        # The merged object shares data with the live object, which must not be modified.
        node[position] = copy.copy(node[position])
        parents.append((node, position))
        node = node[position]
    for depth, (parent, position) in enumerate(reversed(parents)):
        if depth and (parent[position] or isinstance(parent, list)):
            return
        del parent[position]


def _resolve_step(node: Any, step: fieldsets.FieldPathSegment) -> Any:
    """Return the key or index that a path step refers to, or ``None`` if it does not exist."""
    kind, value = step
    if kind == "f":
        return value if isinstance(node, dict) and value in node else None
    for index, item in enumerate(node if isinstance(node, list) else []):
        if kind == "v" and item == value:
            return index
        if kind == "k" and schema.item_key(item, tuple(key for key, _ in value)) == value:
            return index
    return None
