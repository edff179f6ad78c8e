"""Build server-side apply manifests that contain only the fields Gatehouse owns."""

import copy
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from deployments.clients import cluster_objects
from deployments.clients.cluster import (
    FIELD_MANAGER,
    LABEL_MANAGED_BY,
    ClusterRefused,
    Workload,
    WorkloadKind,
    WorkloadMissing,
)
from deployments.clients.places import PLACES, make_template, template_of

Object = dict[str, Any]

_BY_DIGEST = re.compile(r".+@sha256:[0-9a-f]{64}")
_CONTAINERS = ("containers", "initContainers")


def path_of(workload: Workload) -> str:
    """Return a workload's API path."""
    return f"{collection(workload.kind, workload.namespace)}/{workload.name}"


def collection(kind: WorkloadKind, namespace: str) -> str:
    resource = PLACES[kind]
    return f"/apis/{resource.api_version}/namespaces/{namespace}/{resource.plural}"


def to_apply(
    workload: Workload,
    live: Object | None,
    images: Mapping[str, str],
    template: Mapping[str, Any] | None,
) -> Object:
    """Build the manifest that sets the workload's images.

    An apply releases every owned field that it omits, so the manifest starts from the fields
    Gatehouse already owns: the whole template if it created the workload, otherwise the images.
    Raise WorkloadMissing, or ClusterRejected for an unknown container.
    """
    owned = {} if live is None else owned_part(live)
    is_ours = live is None or "selector" in (owned.get("spec") or {})
    if template is not None and is_ours and workload.kind is WorkloadKind.DEPLOYMENT:
        body: Object = {"spec": _filled_in(workload, template)}
        _put_images(body["spec"]["template"]["spec"], images)
    elif live is None:
        raise WorkloadMissing(
            f"{workload} does not exist in the cluster, and Gatehouse has no template to create it from."
        )
    else:
        body = owned
        spec = make_template(workload.kind, body).setdefault("spec", {})
        pod = template_of(workload.kind, live)["spec"]
        if is_one_value(workload.kind, live):
            spec |= {kind: copy.deepcopy(pod[kind]) for kind in _CONTAINERS if kind in pod}
            # Do not overwrite a concurrent change made between the read and the apply.
            body["metadata"] = {**body.get("metadata", {}), "resourceVersion": _revision(live)}
        _put_known_images(workload, spec, pod, images)
    body["apiVersion"], body["kind"] = PLACES[workload.kind].api_version, workload.kind.value
    metadata = body.setdefault("metadata", {})
    metadata["name"], metadata["namespace"] = workload.name, workload.namespace
    if is_ours:
        metadata.setdefault("labels", {})[LABEL_MANAGED_BY] = FIELD_MANAGER
    return body


def _revision(live: Object) -> str:
    return str(live["metadata"]["resourceVersion"])


def is_one_value(kind: WorkloadKind, live: Object) -> bool:
    """Return whether applying one container replaces the whole container list.

    This happens when a CRD defines no list key, as in Argo Rollouts before 1.9. Managers then own
    ``f:containers`` as a single value.
    """
    path = ["f:" + step for step in PLACES[kind].template]
    return cluster_objects.is_leaf(live, *path, "f:spec", "f:containers")


def secure(
    body: Object, images: Mapping[str, str], security: Mapping[str, Any], *, keep: bool = False
) -> None:
    """Set the security contexts of the containers whose images are applied.

    With ``keep``, an existing context that ``security`` omits is kept, because another manager may
    have set it.
    """
    for container in _containers_of(body):
        if container["name"] in images:
            if not keep:
                container.pop("securityContext", None)
            if container["name"] in security:
                container["securityContext"] = copy.deepcopy(security[container["name"]])


def security_before(kind: WorkloadKind, live: Object) -> Object:
    """Return the security contexts to restore in a rollback, by container.

    These are the ones Gatehouse owns, or all of them if the container list is atomic.
    """
    return {
        container["name"]: container["securityContext"]
        for container in _containers_of(live if is_one_value(kind, live) else owned_part(live))
        if container.get("securityContext")
    }


def _containers_of(body: Object) -> Iterator[Object]:
    spec = body.get("spec") or {}
    outer = (spec.get("jobTemplate") or {}).get("spec") or spec
    pod = (outer.get("template") or {}).get("spec") or {}
    for kind in _CONTAINERS:
        yield from pod.get(kind) or []


def mark(body: Object, annotations: Mapping[str, str] | None) -> None:
    """Set the annotations that Gatehouse owns. ``None`` keeps the current ones."""
    if annotations is not None:
        body["metadata"]["annotations"] = dict(annotations)


def check_images(workload: Workload, images: Mapping[str, str]) -> None:
    """Raise ClusterRejected unless every image is referenced by digest."""
    if not images:
        raise ClusterRefused(f"There are no images to apply to {workload}.")
    for container, image in images.items():
        if not _BY_DIGEST.fullmatch(image):
            raise ClusterRefused(
                f"{workload}: image {image!r} of container {container} has no digest. Use "
                "repository@sha256:…."
            )


def _filled_in(workload: Workload, template: Mapping[str, Any]) -> Object:
    """Add the default selector and matching labels to a template."""
    spec: Object = copy.deepcopy(dict(template))
    fallback = {"matchLabels": {"app.kubernetes.io/name": workload.name}}
    selector = spec.setdefault("selector", fallback)
    pod = spec.setdefault("template", {})
    labels = pod.setdefault("metadata", {}).setdefault("labels", {})
    for name, value in (selector.get("matchLabels") or {}).items():
        labels.setdefault(name, value)
    pod.setdefault("spec", {}).setdefault("containers", [])
    return spec


def _put_images(pod: Object, images: Mapping[str, str]) -> None:
    for container, image in images.items():
        kinds = [kind for kind in _CONTAINERS if _named(pod.get(kind), container)]
        _item(pod.setdefault(kinds[0] if kinds else "containers", []), container)["image"] = image


def _put_known_images(
    workload: Workload, owned: Object, live: Object, images: Mapping[str, str]
) -> None:
    """Set the images of existing containers.

    An unknown name is rejected, because it would add a container.
    """
    for container, image in images.items():
        kinds = [kind for kind in _CONTAINERS if _named(live.get(kind), container)]
        if not kinds:
            names = [entry["name"] for kind in _CONTAINERS for entry in live.get(kind) or []]
            raise ClusterRefused(
                f"{workload} has no container {container!r}. Bind one of its containers: {', '.join(names)}."
            )
        _item(owned.setdefault(kinds[0], []), container)["image"] = image


def _named(containers: Any, name: str) -> bool:
    return any(container["name"] == name for container in containers or [])


def _item(containers: list[Object], name: str) -> Object:
    for container in containers:
        if container["name"] == name:
            return container
    containers.append({"name": name})
    return containers[-1]


def owned_part(live: Object) -> Object:
    """Extract the fields that Gatehouse owns from a live object.

    Uses ``metadata.managedFields``, like client-go's ``ExtractDeployment``.
    """
    for entry in live["metadata"].get("managedFields") or []:
        ours = entry.get("manager") == FIELD_MANAGER and entry.get("operation") == "Apply"
        if ours and not entry.get("subresource"):
            extracted: Object = _extract(live, entry.get("fieldsV1") or {})
            return extracted
    return {}


def _extract(value: Any, fields: Object) -> Any:
    steps = {name: inner for name, inner in fields.items() if name != "."}
    if not steps:
        return copy.deepcopy(value)
    if isinstance(value, dict):
        return {
            name: _extract(value[name], steps[f"f:{name}"])
            for name in value
            if f"f:{name}" in steps
        }
    extracted = []
    for step, inner in steps.items():
        kind, _, encoded = step.partition(":")
        key_fields = json.loads(encoded)
        for item in value:
            if kind == "v" and item == key_fields:
                extracted.append(item)
            elif kind == "k" and all(
                item.get(key) == expected for key, expected in key_fields.items()
            ):
                # The keys identify the item, so the apply needs them even if only one field is
                # owned.
                extracted.append({**key_fields, **_extract(item, inner)})
    return extracted
