"""The ReplicaSet controller, which maintains the desired number of pods and counts the ready ones."""

import random
from datetime import UTC, datetime, timedelta
from typing import Any

from devkit.sandbox_cluster import admission, images, writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import conditions, events
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import (
    POD,
    REPLICA_SET,
    Resource,
)

KubernetesObject = dict[str, Any]
EVENT_SOURCE = "replicaset-controller"
_LETTERS = "bcdfghjklmnpqrstvwxz2456789"
"""The alphabet for generated names. It has no vowels, so names cannot spell words."""


def random_suffix(length: int = 5) -> str:
    return "".join(random.choices(_LETTERS, k=length))  # noqa: S311 -- a name, not a secret


def reconcile(cluster: Cluster, replica_set: KubernetesObject) -> None:
    if "deletionTimestamp" in replica_set["metadata"]:
        return
    pods = list_active_pods(cluster, replica_set)
    missing = replica_set["spec"]["replicas"] - len(pods)
    error = ""
    for _ in range(missing):
        error = error or _create_pod(cluster, replica_set)
    if missing < 0:
        # Delete unready pods first, then go by creation time.
        for pod in sorted(pods, key=lambda pod: (is_ready(pod), -_age(pod)))[:-missing]:
            _delete_pod(cluster, replica_set, pod)
    _update_status(cluster, replica_set, error)


def list_active_pods(cluster: Cluster, replica_set: KubernetesObject) -> list[KubernetesObject]:
    """Return the owned pods that have not finished and are not terminating."""
    return [
        pod
        for pod in cluster.store.owned_by(POD, replica_set)
        if "deletionTimestamp" not in pod["metadata"]
        and pod.get("status", {}).get("phase") not in {"Succeeded", "Failed"}
    ]


def is_ready(pod: KubernetesObject) -> bool:
    return any(
        condition["type"] == "Ready" and condition["status"] == "True"
        for condition in pod.get("status", {}).get("conditions", [])
    )


def is_available(pod: KubernetesObject, min_ready_seconds: int) -> bool:
    """Return whether a pod has been ready for at least ``min_ready_seconds``."""
    for condition in pod.get("status", {}).get("conditions", []):
        if condition["type"] == "Ready" and condition["status"] == "True":
            since = datetime.fromisoformat(condition["lastTransitionTime"])
            return since + timedelta(seconds=min_ready_seconds) <= datetime.now(UTC)
    return False


def _age(pod: KubernetesObject) -> float:
    return -datetime.fromisoformat(pod["metadata"]["creationTimestamp"]).timestamp()


def _create_pod(cluster: Cluster, replica_set: KubernetesObject) -> str:
    return create_pod(cluster, REPLICA_SET, replica_set, source=EVENT_SOURCE)


def create_pod(
    cluster: Cluster,
    resource: Resource,
    owner: KubernetesObject,
    *,
    source: str,
    name: str = "",
    labels: dict[str, str] | None = None,
) -> str:
    """Create a pod from the owner's template. Return the admission error, or "" on success."""
    metadata, template = owner["metadata"], owner["spec"]["template"]
    template_metadata = template.get("metadata") or {}
    name = name or f"{metadata['name']}-{random_suffix()}"
    body: KubernetesObject = {
        "metadata": {
            "name": name,
            "generateName": f"{metadata['name']}-",
            "namespace": metadata["namespace"],
            "labels": {**(template_metadata.get("labels") or {}), **(labels or {})},
            "ownerReferences": [writes.build_owner_reference(owner, resource)],
        },
        "spec": clone(template["spec"]),
        "status": {"phase": "Pending"},
    }
    if template_metadata.get("annotations"):
        body["metadata"]["annotations"] = dict(template_metadata["annotations"])
    _mutate_images(cluster, body["spec"])
    rejection = admission.get_rejection_reason(cluster.store, metadata["namespace"], body["spec"])
    if rejection:
        message = f'pods "{name}" is forbidden: {rejection}'
        event_message = f"Error creating: {message}"
        events.emit_event(
            cluster.store,
            resource,
            owner,
            "FailedCreate",
            event_message,
            source=source,
            warning=True,
        )
        return message
    writes.create(cluster.store, POD, body, writes.CONTROLLER_MANAGER)
    event_message = f"Created pod: {name}"
    events.emit_event(
        cluster.store, resource, owner, "SuccessfulCreate", event_message, source=source
    )
    return ""


def _mutate_images(cluster: Cluster, spec: KubernetesObject) -> None:
    """Apply ``wrong_digest`` faults to a new pod's images, as a mutating webhook might."""
    for container in spec.get("containers") or []:
        image = images.parse_image_reference(container["image"])
        fault = cluster.faults.find_for_image(image)
        if fault is not None and fault.kind == "wrong_digest":
            container["image"] = f"{image.repository}@{images.derive_digest(image.digest)}"


def _delete_pod(cluster: Cluster, replica_set: KubernetesObject, pod: KubernetesObject) -> None:
    writes.mark_for_deletion(cluster.store, POD, pod)
    _emit_event(cluster, replica_set, "SuccessfulDelete", f"Deleted pod: {pod['metadata']['name']}")


def _emit_event(cluster: Cluster, replica_set: KubernetesObject, reason: str, message: str) -> None:
    events.emit_event(cluster.store, REPLICA_SET, replica_set, reason, message, source=EVENT_SOURCE)


def _update_status(cluster: Cluster, replica_set: KubernetesObject, error: str) -> None:
    pods = list_active_pods(cluster, replica_set)
    min_ready = replica_set["spec"].get("minReadySeconds", 0)
    counts = {
        "replicas": len(pods),
        "fullyLabeledReplicas": len(pods),
        "readyReplicas": sum(is_ready(pod) for pod in pods),
        "availableReplicas": sum(is_available(pod, min_ready) for pod in pods),
    }
    status: KubernetesObject = {"replicas": counts.pop("replicas")}
    status |= {name: count for name, count in counts.items() if count}
    status["observedGeneration"] = replica_set["metadata"]["generation"]
    current_conditions = clone(replica_set.get("status", {}).get("conditions") or [])
    if error:
        conditions.set_condition(
            current_conditions, "ReplicaFailure", "True", "FailedCreate", error
        )
        status["conditions"] = current_conditions
    writes.update_status(cluster.store, REPLICA_SET, replica_set, status)
