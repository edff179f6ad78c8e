"""A minimal Argo Rollouts controller without steps, which scales up the new ReplicaSet first.

Names, labels and status follow argo-rollouts (rollout/sync.go, utils/rollout/rolloututil.go).
"""

from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers.templates import template_hash
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import REPLICA_SET, ROLLOUT

KubernetesObject = dict[str, Any]
HASH_LABEL = "rollouts-pod-template-hash"
FIELD_MANAGER = "rollouts-controller"


def reconcile(cluster: Cluster, rollout: KubernetesObject) -> None:
    """Advance a Rollout by one step and update its status."""
    if "deletionTimestamp" in rollout["metadata"]:
        return
    store, spec = cluster.store, rollout["spec"]
    pod_hash = template_hash(spec["template"])
    owned = {_get_hash(child): child for child in store.owned_by(REPLICA_SET, rollout)}
    if pod_hash not in owned:
        owned[pod_hash] = writes.create(
            store, REPLICA_SET, _build_replica_set(rollout, pod_hash), FIELD_MANAGER
        )
    _scale(cluster, owned[pod_hash], spec["replicas"])
    new = owned[pod_hash].get("status", {})
    is_available = new.get("availableReplicas", 0) >= spec["replicas"]
    if is_available:
        for owned_hash, replica_set in owned.items():
            if owned_hash != pod_hash:
                _scale(cluster, replica_set, 0)
    total_replicas = sum(child.get("status", {}).get("replicas", 0) for child in owned.values())
    is_healthy = is_available and total_replicas == spec["replicas"]
    before = rollout.get("status", {})
    status: KubernetesObject = {
        "observedGeneration": str(rollout["metadata"]["generation"]),
        "currentPodHash": pod_hash,
        "stableRS": pod_hash if is_healthy else before.get("stableRS", ""),
        "replicas": total_replicas,
        "updatedReplicas": new.get("replicas", 0),
        "readyReplicas": sum(
            child.get("status", {}).get("readyReplicas", 0) for child in owned.values()
        ),
        "availableReplicas": new.get("availableReplicas", 0),
        "phase": "Healthy" if is_healthy else "Progressing",
        "message": "" if is_healthy else "more replicas need to be updated",
    }
    writes.update_status(store, ROLLOUT, rollout, status, FIELD_MANAGER)


def _get_hash(replica_set: KubernetesObject) -> str:
    return str(replica_set["metadata"]["labels"][HASH_LABEL])


def _build_replica_set(rollout: KubernetesObject, pod_hash: str) -> KubernetesObject:
    metadata, template = rollout["metadata"], clone(rollout["spec"]["template"])
    labels = {**(template["metadata"].get("labels") or {}), HASH_LABEL: pod_hash}
    template["metadata"]["labels"] = labels
    return {
        "metadata": {
            "name": f"{metadata['name']}-{pod_hash}",
            "namespace": metadata["namespace"],
            "labels": labels,
            "ownerReferences": [writes.build_owner_reference(rollout, ROLLOUT)],
        },
        "spec": {
            "replicas": rollout["spec"]["replicas"],
            "selector": {"matchLabels": labels},
            "template": template,
        },
    }


def _scale(cluster: Cluster, replica_set: KubernetesObject, replicas: int) -> None:
    if replica_set["spec"]["replicas"] != replicas:
        spec = {**replica_set["spec"], "replicas": replicas}
        writes.update(
            cluster.store, REPLICA_SET, replica_set, {**replica_set, "spec": spec}, FIELD_MANAGER
        )
