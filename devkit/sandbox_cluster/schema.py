"""Merge semantics of API fields: which lists are keyed maps and which maps are atomic.

Taken from the ``x-kubernetes-list-type``, ``x-kubernetes-list-map-keys`` and
``x-kubernetes-map-type`` markers in the published OpenAPI document. For the resources served here,
the field name alone determines the behavior.
"""

from typing import Any

ATOMIC = "atomic"
MAP = "map"
SET = "set"

_LIST_KEYS: dict[str, tuple[str, ...]] = {
    "conditions": ("type",),
    "containers": ("name",),
    "env": ("name",),
    "ephemeralContainers": ("name",),
    "hostAliases": ("ip",),
    "imagePullSecrets": ("name",),
    "initContainers": ("name",),
    "ports": ("containerPort", "protocol"),
    "topologySpreadConstraints": ("topologyKey", "whenUnsatisfiable"),
    "volumeDevices": ("devicePath",),
    "volumeMounts": ("mountPath",),
    "volumes": ("name",),
}
_KEY_DEFAULTS = {"protocol": "TCP", "containerPort": 0}
"""Default values of list keys. Other keys default to the empty string."""

_ATOMIC_MAPS = frozenset(
    {
        "configMapKeyRef",
        "fieldRef",
        "labelSelector",
        "nodeSelector",
        "resourceFieldRef",
        "secretKeyRef",
        "selector",
    }
)

MERGE_KEYS = {name: keys[0] for name, keys in _LIST_KEYS.items()} | {"ownerReferences": "uid"}
"""The single merge key of each list in a strategic merge patch."""

MERGED_SETS = frozenset({"finalizers"})


def list_kind(names: tuple[str, ...], *, custom: bool) -> tuple[str, tuple[str, ...]]:
    """Return the merge type (atomic, set or map) and keys of the list at a field path.

    In a custom resource, all lists outside the metadata are atomic.
    """
    if names == ("metadata", "finalizers"):
        return SET, ()
    if names == ("metadata", "ownerReferences"):
        return MAP, ("uid",)
    keys = _LIST_KEYS.get(names[-1])
    if custom or keys is None or (names[0] == "status" and names[-1] != "conditions"):
        return ATOMIC, ()
    return MAP, keys


def is_atomic_map(names: tuple[str, ...], *, custom: bool) -> bool:
    return not custom and bool(names) and names[0] == "spec" and names[-1] in _ATOMIC_MAPS


def item_key(item: Any, keys: tuple[str, ...]) -> tuple[tuple[str, Any], ...]:
    """Return the sorted key fields that identify a list-map item, with API defaults applied."""
    return tuple((key, item.get(key, _KEY_DEFAULTS.get(key, ""))) for key in sorted(keys))
