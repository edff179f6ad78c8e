"""Validate the JSON types of known fields, and pod and container specs."""

import json
import re
from collections.abc import Iterator
from typing import Any

from devkit.sandbox_cluster import crds, schema
from devkit.sandbox_cluster.errors import StatusCause, StatusError, bad_request
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import WORKLOAD_RESOURCES, Resource

KubernetesObject = dict[str, Any]

_GO_TYPE_NAMES = {str: "string", int: "int32", bool: "bool", dict: "map", list: "slice"}
_JSON_TYPE_NAMES = {
    str: "string",
    int: "number",
    float: "number",
    bool: "bool",
    dict: "object",
    list: "array",
}

_TYPES: dict[str, type | tuple[type, ...]] = {
    "metadata.labels": dict,
    "metadata.annotations": dict,
    "metadata.labels.*": str,
    "metadata.annotations.*": str,
    "metadata.creationTimestamp": str,
    "metadata.finalizers": list,
    "metadata.generateName": str,
    "metadata.ownerReferences": list,
    "metadata.ownerReferences.uid": str,
    "spec": dict,
    "status": dict,
    "spec.replicas": int,
    "spec.paused": bool,
    "spec.minReadySeconds": int,
    "spec.progressDeadlineSeconds": int,
    "spec.revisionHistoryLimit": int,
    "spec.selector": dict,
    "spec.selector.matchLabels": dict,
    "spec.selector.matchExpressions": list,
    "spec.selector.matchExpressions.key": str,
    "spec.selector.matchExpressions.operator": str,
    "spec.selector.matchExpressions.values": list,
    "spec.selector.matchLabels.*": str,
    "spec.strategy": dict,
    "spec.strategy.type": str,
    "spec.strategy.rollingUpdate": dict,
    "spec.strategy.rollingUpdate.maxSurge": (int, str),
    "spec.strategy.rollingUpdate.maxUnavailable": (int, str),
    "spec.template": dict,
    "spec.template.metadata": dict,
    "spec.template.metadata.labels": dict,
    "spec.template.metadata.labels.*": str,
    "spec.template.metadata.annotations": dict,
    "spec.template.metadata.annotations.*": str,
    "spec.template.spec": dict,
}
_CONTAINER_TYPES: dict[str, type | tuple[type, ...]] = {
    "name": str,
    "image": str,
    "imagePullPolicy": str,
    "command": list,
    "args": list,
    "env": list,
    "env.name": str,
    "env.value": str,
    "ports": list,
    "ports.containerPort": int,
    "ports.protocol": str,
    "resources": dict,
}
_POD_SPECS = {
    "Pod": "spec",
    "CronJob": "spec.jobTemplate.spec.template.spec",
    **{resource.kind: "spec.template.spec" for resource in WORKLOAD_RESOURCES},
}

_NAME_PATTERN = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"


def _expected_types(resource: Resource) -> dict[str, type | tuple[type, ...]]:
    """Return the expected type of each known path. For custom resources, only metadata is typed."""
    if resource.custom:
        return {path: kind for path, kind in _TYPES.items() if path.startswith("metadata")}
    types = dict(_TYPES)
    pod = _POD_SPECS.get(resource.kind)
    if pod is not None:
        for kind in ("containers", "initContainers"):
            types[f"{pod}.{kind}"] = list
            types |= {
                f"{pod}.{kind}.{name}": expected for name, expected in _CONTAINER_TYPES.items()
            }
        types[f"{pod}.terminationGracePeriodSeconds"] = int
        types[f"{pod}.nodeName"] = str
    return types


def check_types(resource: Resource, body: KubernetesObject) -> None:
    """Raise 400 for a value of the wrong JSON type, as decoding into the Go type would."""
    types = _expected_types(resource)
    _check_items(resource, body)
    for path, value in _walk(body, ""):
        kind = types.get(path)
        if kind is None or value is None or _has_json_type(value, kind):
            continue
        first = kind if isinstance(kind, type) else kind[0]
        raise bad_request(
            f'{resource.kind} in version "{resource.version}" cannot be handled as a '
            f"{resource.kind}: json: cannot unmarshal {_JSON_TYPE_NAMES[type(value)]} into Go struct field "
            f"{resource.kind}.{path} of type {_GO_TYPE_NAMES[first]}"
        )


def _check_items(resource: Resource, body: KubernetesObject) -> None:
    """Reject list-map items that are not objects or whose keys are not scalars."""
    for names, value in _walk_lists(body, ()):
        kind, keys = schema.list_kind(names, custom=resource.custom)
        for item in value if kind != schema.ATOMIC else []:
            plain = item if kind == schema.SET else _find_invalid_key(item, keys)
            if isinstance(plain, dict | list):
                raise bad_request(
                    f'{resource.kind} in version "{resource.version}" cannot be handled as a '
                    f"{resource.kind}: json: cannot unmarshal {_JSON_TYPE_NAMES.get(type(item), 'value')} "
                    f"into Go struct field {resource.kind}.{'.'.join(names)} of its type"
                )


def _find_invalid_key(item: Any, keys: tuple[str, ...]) -> Any:
    """Return a non-scalar key, or a non-object item in a list, or None if the item is valid."""
    if not isinstance(item, dict):
        return [item]
    return next((item[key] for key in keys if isinstance(item.get(key), dict | list)), None)


def _has_json_type(value: Any, kind: type | tuple[type, ...]) -> bool:
    """Check a value's JSON type. Python treats ``True`` as an int, but JSON does not."""
    if isinstance(value, bool):
        return kind is bool
    return isinstance(value, kind)


_FREE_FORM_MAPS = ("labels", "annotations", "matchLabels")


def _walk(value: Any, path: str) -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        is_free_form = path.rpartition(".")[2] in _FREE_FORM_MAPS
        for name, inner in value.items():
            field_path = f"{path}.{'*' if is_free_form else name}".lstrip(".")
            yield field_path, inner
            yield from _walk(inner, field_path)
    elif isinstance(value, list):
        for inner in value:
            yield from _walk(inner, path)


def check_typed_patch(resource: Resource, body: KubernetesObject) -> None:
    """Reject an apply with duplicate list-map keys or undeclared fields.

    The real server returns 500 for these errors.
    """
    undeclared = crds.find_undeclared_field(resource.plural, body) if resource.custom else ""
    if undeclared:
        raise _typed_patch_error(resource, body, undeclared)
    for names, value in _walk_lists(body, ()):
        kind, keys = schema.list_kind(names, custom=resource.custom)
        if kind != schema.MAP:
            continue
        path = "." + ".".join(names)
        seen = set()
        for item in value:
            key = schema.item_key(item, keys)
            if key in seen:
                formatted_key = ",".join(
                    f"{name}={json.dumps(key_value)}" for name, key_value in key
                )
                raise _typed_patch_error(
                    resource, body, f"{path}: duplicate entries for key [{formatted_key}]"
                )
            seen.add(key)


def _walk_lists(value: Any, names: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], list[Any]]]:
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from _walk_lists(inner, (*names, name))
    elif isinstance(value, list):
        yield names, value
        for inner in value:
            yield from _walk_lists(inner, names)


def _typed_patch_error(resource: Resource, body: KubernetesObject, detail: str) -> StatusError:
    metadata = body["metadata"]
    object_name = f"{metadata.get('namespace', '')}/{metadata['name']}"
    return StatusError(
        500,
        "",
        f"failed to create typed patch object ({object_name}; {resource.api_version}, "
        f"Kind={resource.kind}): {detail}",
    )


def check_pod_spec(spec: KubernetesObject, field_path: str) -> list[StatusCause]:
    causes: list[StatusCause] = []
    containers = spec.get("containers") or []
    if not containers:
        causes.append(
            StatusCause("FieldValueRequired", "Required value", f"{field_path}.containers")
        )
    seen: set[str] = set()
    for kind in ("initContainers", "containers"):
        for index, container in enumerate(spec.get(kind) or []):
            causes += _check_container(container, f"{field_path}.{kind}[{index}]", seen)
    return causes


def _check_container(
    container: KubernetesObject, field_path: str, seen: set[str]
) -> list[StatusCause]:
    causes = []
    name = container.get("name") or ""
    if not name:
        causes.append(StatusCause("FieldValueRequired", "Required value", f"{field_path}.name"))
    elif not re.fullmatch(_NAME_PATTERN, name):
        rule = "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or"
        message = (
            f"Invalid value: \"{name}\": {rule} '-', and must start and end with an alphanumeric "
            "character (e.g. 'my-name',  or '123-abc', regex used for validation is "
            f"'{_NAME_PATTERN}')"
        )
        causes.append(StatusCause("FieldValueInvalid", message, f"{field_path}.name"))
    elif name in seen:
        causes.append(
            StatusCause("FieldValueDuplicate", f'Duplicate value: "{name}"', f"{field_path}.name")
        )
    seen.add(name)
    image = container.get("image") or ""
    if not image:
        causes.append(StatusCause("FieldValueRequired", "Required value", f"{field_path}.image"))
    elif image != image.strip():
        message = f'Invalid value: "{image}": must not have leading or trailing whitespace'
        causes.append(StatusCause("FieldValueInvalid", message, f"{field_path}.image"))
    for index, port in enumerate(container.get("ports") or []):
        number = port.get("containerPort")
        if number is None or not 0 < number < 65_536:  # noqa: PLR2004 -- the range of TCP ports
            message = f"Invalid value: {number or 0}: must be between 1 and 65535, inclusive"
            field = f"{field_path}.ports[{index}].containerPort"
            causes.append(StatusCause("FieldValueInvalid", message, field))
    return causes


def get_immutable_spec(pod: KubernetesObject) -> KubernetesObject:
    spec = clone(pod.get("spec") or {})
    for name in ("activeDeadlineSeconds", "tolerations", "terminationGracePeriodSeconds"):
        spec.pop(name, None)
    for kind in ("containers", "initContainers"):
        for container in spec.get(kind) or []:
            container.pop("image", None)
    return spec
