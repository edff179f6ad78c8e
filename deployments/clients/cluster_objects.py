"""Parse Kubernetes objects: workload state, pods, running digests and field ownership."""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from deployments.clients.api_resources import API_RESOURCES, get_pod_template
from deployments.clients.cluster import (
    RunningContainer,
    RunningDigests,
    Workload,
    WorkloadKind,
    WorkloadState,
)
from deployments.clients.configuration import find_config_maps
from deployments.clients.container_settings import read_container_settings

KubernetesObject = dict[str, Any]
FieldOwner = tuple[str, datetime | None]
"""A field manager's name and the time of its last write."""

_DIGEST = re.compile(r"@(sha256:[0-9a-f]{64})$")
_HASH = "pod-template-hash"
_CONTAINERS = {"initContainers": "initContainerStatuses", "containers": "containerStatuses"}


def parse_workload_state(workload: Workload, live: KubernetesObject) -> WorkloadState:
    metadata, spec, status = live["metadata"], live["spec"], live.get("status") or {}
    pod = get_pod_template(workload.kind, live).get("spec") or {}
    return WorkloadState(
        workload=workload,
        exists=True,
        images={
            container["name"]: container.get("image", "")
            for kind in _CONTAINERS
            for container in pod.get(kind) or []
        },
        settings=read_container_settings(pod),
        config_maps=find_config_maps(workload.kind, live),
        generation=metadata.get("generation", 0),
        observed_generation=status.get("observedGeneration", 0),
        replicas=spec.get("replicas", 1),
        ready_replicas=status.get("readyReplicas", 0),
        uid=metadata.get("uid", ""),
        annotations=metadata.get("annotations") or {},
        labels=metadata.get("labels") or {},
    )


def get_referenced_deployment(rollout: KubernetesObject) -> str:
    """Return the name of the Deployment that holds an Argo Rollout's pod template, if any."""
    reference = (rollout.get("spec") or {}).get("workloadRef") or {}
    return str(reference.get("name", "")) if reference.get("kind") == "Deployment" else ""


def format_label_selector(live: KubernetesObject) -> str:
    """Format a workload's ``spec.selector`` as a label selector string."""
    selector = live["spec"]["selector"]
    terms = [f"{name}={value}" for name, value in (selector.get("matchLabels") or {}).items()]
    for expression in selector.get("matchExpressions") or []:
        key, values = expression["key"], ",".join(expression.get("values") or [])
        by_operator = {
            "In": f"{key} in ({values})",
            "NotIn": f"{key} notin ({values})",
            "Exists": key,
            "DoesNotExist": f"!{key}",
        }
        terms.append(by_operator[expression["operator"]])
    return ",".join(terms)


def filter_owned_by(
    objects: Iterable[KubernetesObject], owners: Iterable[KubernetesObject]
) -> list[KubernetesObject]:
    """Return the objects whose controller is one of ``owners``."""
    uids = {owner["metadata"]["uid"] for owner in owners}
    return [
        obj
        for obj in objects
        if any(
            reference.get("controller") and reference["uid"] in uids
            for reference in obj["metadata"].get("ownerReferences") or []
        )
    ]


def find_current_replica_set(
    live: KubernetesObject, replica_sets: list[KubernetesObject]
) -> KubernetesObject | None:
    """Return the ReplicaSet for a Deployment's current template, using the controller's rule."""
    template = _normalize_template(live["spec"]["template"])
    matching = [
        replica_set
        for replica_set in replica_sets
        if _normalize_template(replica_set["spec"]["template"]) == template
    ]
    return min(
        matching, key=lambda replica_set: replica_set["metadata"]["creationTimestamp"], default=None
    )


def _normalize_template(template: KubernetesObject) -> KubernetesObject:
    metadata = dict(template.get("metadata") or {})
    metadata.pop("creationTimestamp", None)
    labels = {k: v for k, v in (metadata.get("labels") or {}).items() if k != _HASH}
    return {**template, "metadata": {**metadata, "labels": labels}}


def parse_running_digests(
    workload: Workload, pods: Iterable[KubernetesObject], new_pods: Iterable[KubernetesObject]
) -> RunningDigests:
    """Return the containers of all pods that have not terminated."""
    new = {pod["metadata"]["uid"] for pod in new_pods}
    containers = [
        container
        for pod in pods
        if (pod.get("status") or {}).get("phase") not in {"Succeeded", "Failed"}
        for container in _containers(pod, is_new=pod["metadata"]["uid"] in new)
    ]
    return RunningDigests(workload, tuple(containers))


def parse_containers(pod: KubernetesObject) -> Iterable[RunningContainer]:
    """Return the containers of a pod, init containers first."""
    return _containers(pod, is_new=True)


def _containers(pod: KubernetesObject, *, is_new: bool) -> Iterable[RunningContainer]:
    status = pod.get("status") or {}
    for kind, status_key in _CONTAINERS.items():
        reported = {entry["name"]: entry for entry in status.get(status_key) or []}
        for container in pod["spec"].get(kind) or []:
            container_status = reported.get(container["name"]) or {}
            image_id = container_status.get("imageID") or ""
            started_at = parse_timestamp(
                ((container_status.get("state") or {}).get("running") or {}).get("startedAt")
            )
            image_set_at = _image_set_at(pod, kind, container["name"])
            yield RunningContainer(
                pod=pod["metadata"]["name"],
                container=container["name"],
                image=container.get("image", ""),
                image_id=image_id,
                digest=parse_image_digest(image_id),
                ready=bool(container_status.get("ready")),
                new=is_new,
                terminating="deletionTimestamp" in pod["metadata"],
                started_at=started_at,
                started_after_update=started_at is not None
                and image_set_at is not None
                and started_at >= image_set_at,
            )


def _image_set_at(pod: KubernetesObject, kind: str, container: str) -> datetime | None:
    """Return when the container's image was last set in the pod, according to ``managedFields``."""
    owners = get_field_owners(pod, "f:spec", f"f:{kind}", _container_key(container), "f:image")
    return max((at for _, at in owners if at is not None), default=None)


def get_image_field_owners(
    workload_kind: str, workload: KubernetesObject, kind: str, container: str
) -> list[FieldOwner]:
    """Return the field managers that own a container's image in a workload's template."""
    path = [f"f:{step}" for step in API_RESOURCES[WorkloadKind(workload_kind)].template]
    return get_field_owners(
        workload, *path, "f:spec", f"f:{kind}", _container_key(container), "f:image"
    )


def _container_key(container: str) -> str:
    return f'k:{{"name":"{container}"}}'


def get_field_owners(live: KubernetesObject, *steps: str) -> list[FieldOwner]:
    """Return the field managers that own a field, each with the time of its last write."""
    return [
        (str(entry.get("manager") or ""), parse_timestamp(entry.get("time")))
        for entry in live["metadata"].get("managedFields") or []
        if _owns(entry.get("fieldsV1") or {}, steps)
    ]


def is_atomic_field(live: KubernetesObject, *steps: str) -> bool:
    """Return whether the field is owned as one atomic value."""
    child_path = (*steps, "f:")
    return bool(get_field_owners(live, *child_path))


def _owns(fields: KubernetesObject, steps: tuple[str, ...]) -> bool:
    """Return whether the field set contains the field, or an atomic value that includes it."""
    for step in steps:
        if step not in fields:
            return False
        fields = fields[step]
        if not fields and step.startswith("f:"):
            return True
    return True


def parse_image_digest(image_id: str) -> str | None:
    """Extract the digest from ``repository@sha256:…``.

    A bare ``sha256:…`` is the node's ID of the image config, not a registry digest.
    """
    match = _DIGEST.search(image_id)
    return match[1] if match else None


def get_pod_security_level(namespace: KubernetesObject) -> str:
    """Return the Pod Security level that a namespace's labels enforce, as ``level:version``."""
    labels = namespace["metadata"].get("labels") or {}
    level = labels.get("pod-security.kubernetes.io/enforce")
    version = labels.get("pod-security.kubernetes.io/enforce-version", "latest")
    return f"{level}:{version}" if level else ""


def parse_timestamp(value: Any) -> datetime | None:
    return datetime.fromisoformat(value) if value else None


def get_condition(live: Mapping[str, Any], kind: str) -> KubernetesObject:
    """Return the object's condition of this type, or an empty dict."""
    conditions = (live.get("status") or {}).get("conditions") or []
    return next((condition for condition in conditions if condition["type"] == kind), {})
