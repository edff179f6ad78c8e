"""The configuration of a workload or ConfigMap as a compact set of fields, each with its last writer."""

import hashlib
import re
import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson

from deployments.clients.api_resources import API_RESOURCES, get_pod_template
from deployments.clients.cluster import WorkloadKind

KubernetesObject = dict[str, Any]
_Owner = tuple[str, str, KubernetesObject]
"""The time of a field manager's last write, its name, and its ``fieldsV1`` below the current field."""

SECRET_WORDS: Final = r"passw|passphrase|secret|token|credential|key(?![a-z])"  # noqa: S105 -- a pattern
HIDDEN_PREFIX: Final = "\N{NULL}"
"""Starts a value of which only a digest is kept."""
MAX_VALUE_LENGTH: Final = 4000

_SECRET_FIELD: Final = re.compile(
    rf"(env\[[^]]*({SECRET_WORDS})[^]]*\]\.value$)|^data\..*({SECRET_WORDS})|^binaryData\.",
    re.IGNORECASE,
)
_IGNORED_FIELDS: Final = frozenset(
    {
        "metadata.annotations.kubectl.kubernetes.io/restartedAt",
        "metadata.annotations.reloader.stakater.com/last-reloaded-from",
        "serviceAccount",  # a deprecated copy of serviceAccountName
        "predictor.model.storageUri",  # compared with the approved version instead
        *(
            f"{component}.{bound}Replicas"
            for component in ("predictor", "transformer", "explainer")
            for bound in ("min", "max")
        ),
    }
)
_ROTATED_CONFIG_MAPS: Final = frozenset(
    {"kube-root-ca.crt", "istio-ca-root-cert", "openshift-service-ca.crt"}
)
"""Certificates that controllers publish in every namespace."""


class FieldValue(NamedTuple):
    """A field's value as text, the field manager that wrote it last, and that manager's last write."""

    value: str
    by: str = ""
    at: str = ""


@dataclass(frozen=True, slots=True)
class Configuration:
    """An object's fields. They are compressed, because they are read only when the fingerprint differs."""

    fingerprint: str
    packed: bytes

    @classmethod
    def pack(cls, fields: Mapping[str, FieldValue]) -> Configuration:
        """Compress the fields. The fingerprint covers only their paths and values."""
        rows = [(path, *field) for path, field in sorted(fields.items())]
        fingerprint = hashlib.sha256(orjson.dumps([row[:2] for row in rows])).hexdigest()[:32]
        return cls(fingerprint, zlib.compress(orjson.dumps(rows), 1))

    def unpack(self) -> dict[str, FieldValue]:
        """Return the fields by path."""
        return {row[0]: FieldValue(*row[1:]) for row in orjson.loads(zlib.decompress(self.packed))}


EMPTY_CONFIGURATION: Final = Configuration.pack({})


def parse_workload_configuration(kind: WorkloadKind, live: KubernetesObject) -> Configuration:
    """Return a workload's pod template and schedule, or the spec of an InferenceService."""
    if kind is WorkloadKind.INFERENCE_SERVICE:
        return _parse(live, {("spec",): ""})
    template = API_RESOURCES[kind].template
    return _parse(
        live,
        {
            (*template, "spec"): "",
            (*template, "metadata"): "metadata",
            ("spec", "schedule"): "schedule",
        },
    )


def parse_config_map(live: KubernetesObject) -> Configuration:
    return _parse(live, {("data",): "data", ("binaryData",): "binaryData"})


def parse_debug_containers(pod: KubernetesObject) -> Configuration:
    return _parse(pod, {("spec", "ephemeralContainers"): "ephemeralContainers"})


def find_config_maps(kind: WorkloadKind, live: KubernetesObject) -> tuple[str, ...]:
    """Return the names of the ConfigMaps that a workload's variables and volumes reference."""
    is_model = kind is WorkloadKind.INFERENCE_SERVICE
    spec = live.get("spec") if is_model else get_pod_template(kind, live).get("spec")
    return tuple(sorted(set(_find_references(spec)) - _ROTATED_CONFIG_MAPS))


def _find_references(node: Any) -> Iterator[str]:
    if isinstance(node, list):
        for item in node:
            yield from _find_references(item)
    elif isinstance(node, dict):
        for name, value in node.items():
            if name not in {"configMap", "configMapRef", "configMapKeyRef"}:
                yield from _find_references(value)
            elif isinstance(value, dict) and value.get("name"):
                yield str(value["name"])


def _parse(live: KubernetesObject, roots: Mapping[tuple[str, ...], str]) -> Configuration:
    """Collect the fields below each root, whose paths start with the given prefix."""
    managers: list[_Owner] = [
        (entry.get("time") or "", entry.get("manager") or "", entry["fieldsV1"])
        for entry in live["metadata"].get("managedFields") or []
        if entry.get("fieldsV1")
    ]
    fields: dict[str, FieldValue] = {}
    for steps, prefix in roots.items():
        node: Any = live
        owners = managers
        for step in steps:
            node, owners = (node or {}).get(step), _descend(owners, step)
        fields.update(_flatten(prefix, node, owners))
    return Configuration.pack(fields)


def _flatten(path: str, node: Any, owners: Sequence[_Owner]) -> Iterator[tuple[str, FieldValue]]:
    if node is None or node == [] or path in _IGNORED_FIELDS:
        return
    if node == "" and path.endswith("].value"):  # the API server drops it from a manifest
        return
    if isinstance(node, dict) and (node or not path.endswith(".emptyDir")):
        for name, value in node.items():
            yield from _flatten(f"{path}.{name}" if path else name, value, _descend(owners, name))
    elif key := _find_list_key(node):
        for item in node:
            # The path already has the name, unless nothing else would show that the item exists.
            rest = {name: value for name, value in item.items() if name != key} or item
            yield from _flatten(f"{path}[{item[key]}]", rest, _select(owners, key, item[key]))
    else:
        at, by = max((owner[:2] for owner in owners), default=("", ""))
        yield path, FieldValue(format_value(path, node), by, at)


def _find_list_key(node: Any) -> str:
    """Return the field that identifies the items of a list, or an empty string."""
    if not isinstance(node, list) or not all(isinstance(item, dict) for item in node):
        return ""
    for key in ("mountPath", "containerPort", "name"):
        if len({str(item[key]) for item in node if key in item}) == len(node):
            return key
    return ""


def _descend(owners: Sequence[_Owner], name: str) -> list[_Owner]:
    """Return the owners of a child field. An empty set owns an atomic value with all of its children.

    https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
    """
    step = f"f:{name}"
    explicit = [(at, by, own[step]) for at, by, own in owners if step in own]
    return explicit or [owner for owner in owners if not owner[2]]


def _select(owners: Sequence[_Owner], key: str, value: Any) -> list[_Owner]:
    """Return the owners of a list item. An empty set for the item owns only its existence."""
    identity = orjson.dumps({key: value}).decode()[1:-1]
    endings = (f"{identity}}}", f"{identity},")
    selected: list[_Owner] = []
    for at, by, own in owners:
        for step, inner in own.items():
            if endings[0] in step or endings[1] in step:
                selected.append((at, by, inner or {".": {}}))
    return selected or [owner for owner in owners if not owner[2]]


def format_value(path: str, node: Any) -> str:
    """Return a value as a ``Configuration`` keeps it."""
    text = (
        node if isinstance(node, str) else orjson.dumps(node, option=orjson.OPT_SORT_KEYS).decode()
    )
    is_secret = _SECRET_FIELD.search(path) or "PRIVATE KEY-----" in text
    if not is_secret and len(text) <= MAX_VALUE_LENGTH:
        return text
    digest = hashlib.sha256(text.encode()).hexdigest()[:16]
    if is_secret:
        return f"{HIDDEN_PREFIX}{digest}"
    return f"{text[:MAX_VALUE_LENGTH]}\n… (truncated; checksum {digest})"
