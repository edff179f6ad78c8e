"""Build server-side apply manifests that contain only the fields Gatehouse owns."""

import copy
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from deployments.clients import cluster_objects
from deployments.clients.api_resources import API_RESOURCES, ensure_pod_template, get_pod_template
from deployments.clients.cluster import (
    FIELD_MANAGER,
    LABEL_MANAGED_BY,
    ClusterRejected,
    FieldConflict,
    Workload,
    WorkloadKind,
    WorkloadMissing,
)
from deployments.clients.container_settings import Variables, set_variable

KubernetesObject = dict[str, Any]

_BY_DIGEST = re.compile(r".+@sha256:[0-9a-f]{64}")
_CONTAINERS = ("containers", "initContainers")


def get_workload_path(workload: Workload) -> str:
    return f"{get_collection_path(workload.kind, workload.namespace)}/{workload.name}"


def get_collection_path(kind: WorkloadKind, namespace: str) -> str:
    resource = API_RESOURCES[kind]
    return f"/apis/{resource.api_version}/namespaces/{namespace}/{resource.plural}"


def build_manifest(
    workload: Workload,
    live: KubernetesObject | None,
    images: Mapping[str, str],
    template: Mapping[str, Any] | None,
) -> KubernetesObject:
    """Build the manifest that sets the workload's images.

    An apply releases every owned field that it omits, so the manifest starts from the fields
    Gatehouse already owns: the whole template if it created the workload, otherwise the images.
    Raise WorkloadMissing, or ClusterRejected for an unknown container.
    """
    owned = {} if live is None else extract_owned_fields(live)
    is_ours = live is None or "selector" in (owned.get("spec") or {})
    if template is not None and is_ours and workload.kind is WorkloadKind.DEPLOYMENT:
        body: KubernetesObject = {"spec": _complete_template(workload, template)}
        _set_images(body["spec"]["template"]["spec"], images)
    elif live is None:
        raise WorkloadMissing(
            f"{workload} does not exist in the cluster, and Gatehouse has no template to create it from."
        )
    else:
        body = owned
        spec = ensure_pod_template(workload.kind, body).setdefault("spec", {})
        pod = get_pod_template(workload.kind, live)["spec"]
        if has_atomic_containers(workload.kind, live):
            spec |= {kind: copy.deepcopy(pod[kind]) for kind in _CONTAINERS if kind in pod}
            # Do not overwrite a concurrent change made between the read and the apply.
            body["metadata"] = {
                **body.get("metadata", {}),
                "resourceVersion": _resource_version(live),
            }
        for container, image in images.items():
            _own_container(workload, spec, pod, container)["image"] = image
    body["apiVersion"], body["kind"] = API_RESOURCES[workload.kind].api_version, workload.kind.value
    metadata = body.setdefault("metadata", {})
    metadata["name"], metadata["namespace"] = workload.name, workload.namespace
    if is_ours:
        metadata.setdefault("labels", {})[LABEL_MANAGED_BY] = FIELD_MANAGER
    return body


def _resource_version(live: KubernetesObject) -> str:
    return str(live["metadata"]["resourceVersion"])


def has_atomic_containers(kind: WorkloadKind, live: KubernetesObject) -> bool:
    """Return whether applying one container replaces the whole container list.

    This happens when a CRD defines no list key, as in Argo Rollouts before 1.9. Managers then own
    ``f:containers`` as a single value.
    """
    path = ["f:" + step for step in API_RESOURCES[kind].template]
    return cluster_objects.is_atomic_field(live, *path, "f:spec", "f:containers")


def set_security_contexts(
    body: KubernetesObject,
    images: Mapping[str, str],
    security: Mapping[str, Any],
    *,
    keep: bool = False,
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


def get_restorable_security_contexts(
    kind: WorkloadKind, live: KubernetesObject
) -> KubernetesObject:
    """Return the security contexts to restore in a rollback, by container.

    These are the ones Gatehouse owns, or all of them if the container list is atomic.
    """
    return {
        container["name"]: container["securityContext"]
        for container in _containers_of(
            live if has_atomic_containers(kind, live) else extract_owned_fields(live)
        )
        if container.get("securityContext")
    }


def _containers_of(body: KubernetesObject) -> Iterator[KubernetesObject]:
    spec = body.get("spec") or {}
    outer = (spec.get("jobTemplate") or {}).get("spec") or spec
    pod = (outer.get("template") or {}).get("spec") or {}
    for kind in _CONTAINERS:
        yield from pod.get(kind) or []


def set_annotations(body: KubernetesObject, annotations: Mapping[str, str] | None) -> None:
    """Set the annotations that Gatehouse owns. ``None`` keeps the current ones."""
    if annotations is not None:
        body["metadata"]["annotations"] = dict(annotations)


def check_images(workload: Workload, images: Mapping[str, str]) -> None:
    """Raise ClusterRejected unless every image is referenced by digest."""
    if not images:
        raise ClusterRejected(f"There are no images to apply to {workload}.")
    for container, image in images.items():
        if not _BY_DIGEST.fullmatch(image):
            raise ClusterRejected(
                f"{workload}: image {image!r} of container {container} has no digest. Use "
                "repository@sha256:…."
            )


def _complete_template(workload: Workload, template: Mapping[str, Any]) -> KubernetesObject:
    """Add the default selector and matching labels to a template."""
    spec: KubernetesObject = copy.deepcopy(dict(template))
    fallback = {"matchLabels": {"app.kubernetes.io/name": workload.name}}
    selector = spec.setdefault("selector", fallback)
    pod = spec.setdefault("template", {})
    labels = pod.setdefault("metadata", {}).setdefault("labels", {})
    for name, value in (selector.get("matchLabels") or {}).items():
        labels.setdefault(name, value)
    pod.setdefault("spec", {}).setdefault("containers", [])
    return spec


def _set_images(pod: KubernetesObject, images: Mapping[str, str]) -> None:
    for container, image in images.items():
        kinds = [kind for kind in _CONTAINERS if _has_container(pod.get(kind), container)]
        _get_or_add_container(pod.setdefault(kinds[0] if kinds else "containers", []), container)[
            "image"
        ] = image


def _own_container(
    workload: Workload, owned: KubernetesObject, live: KubernetesObject, name: str
) -> KubernetesObject:
    """Return an existing container's entry in the manifest. An unknown name would add a container."""
    kinds = [kind for kind in _CONTAINERS if _has_container(live.get(kind), name)]
    if not kinds:
        names = [entry["name"] for kind in _CONTAINERS for entry in live.get(kind) or []]
        raise ClusterRejected(
            f"{workload} has no container {name!r}. Bind one of its containers: {', '.join(names)}."
        )
    return _get_or_add_container(owned.setdefault(kinds[0], []), name)


def set_variables(
    workload: Workload, body: KubernetesObject, live: KubernetesObject, variables: Variables
) -> None:
    """Set variables in a manifest. Raise ClusterRejected for one that cannot have a value."""
    for container, values in variables.items():
        owned, pod = (get_pod_template(workload.kind, side)["spec"] for side in (body, live))
        for entry in _own_container(workload, pod, pod, container).get("env") or []:
            if entry["name"] in values and entry.get("valueFrom"):
                raise ClusterRejected(
                    f"The variable {entry['name']} of {workload} uses valueFrom, which an apply "
                    "cannot remove. Give it a plain value first."
                )
        for name, value in values.items():
            set_variable(_own_container(workload, owned, pod, container), name, value)


def are_only_variables(conflicts: Sequence[FieldConflict], variables: Variables) -> bool:
    """Return whether there are conflicts, and all of them are about these variables."""
    endings = tuple(
        f'[name="{container}"].env[name="{name}"].value'
        for container, values in variables.items()
        for name in values
    )
    return bool(conflicts) and all(conflict.field.endswith(endings) for conflict in conflicts)


def _has_container(containers: Any, name: str) -> bool:
    return any(container["name"] == name for container in containers or [])


def _get_or_add_container(containers: list[KubernetesObject], name: str) -> KubernetesObject:
    for container in containers:
        if container["name"] == name:
            return container
    containers.append({"name": name})
    return containers[-1]


def extract_owned_fields(live: KubernetesObject) -> KubernetesObject:
    """Extract the fields that Gatehouse owns from a live object.

    Uses ``metadata.managedFields``, like client-go's ``ExtractDeployment``.
    """
    for entry in live["metadata"].get("managedFields") or []:
        ours = entry.get("manager") == FIELD_MANAGER and entry.get("operation") == "Apply"
        if ours and not entry.get("subresource"):
            extracted: KubernetesObject = _extract(live, entry.get("fieldsV1") or {})
            return extracted
    return {}


def _extract(value: Any, fields: KubernetesObject) -> Any:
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
