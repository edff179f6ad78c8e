"""The StatefulSet and DaemonSet controllers, which own pods directly and replace them one by one.

Modeled on kubernetes/pkg/controller/statefulset/stateful_set_control.go and daemon/update.go, for
one node and without volumes. Each pod is labeled with its revision.
"""

from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers.replica_sets import (
    create_pod,
    is_available,
    is_ready,
    random_suffix,
)
from devkit.sandbox_cluster.controllers.templates import template_hash
from devkit.sandbox_cluster.defaults import TEMPLATE_GENERATION
from devkit.sandbox_cluster.resources import DAEMON_SET, POD, STATEFUL_SET

KubernetesObject = dict[str, Any]
REVISION_LABEL = "controller-revision-hash"
GENERATION_LABEL = "pod-template-generation"


def reconcile_stateful_set(cluster: Cluster, owner: KubernetesObject) -> None:
    """Advance a StatefulSet by one step and update its status."""
    if "deletionTimestamp" in owner["metadata"]:
        return
    name, spec = owner["metadata"]["name"], owner["spec"]
    revision = f"{name}-{template_hash(spec['template'])}"
    _step(cluster, owner, revision)
    pods = _active_pods(cluster, owner)
    updated = sum(_label(pod, REVISION_LABEL) == revision for pod in pods)
    before = owner.get("status", {})
    is_done = updated == spec["replicas"] and all(is_ready(pod) for pod in pods)
    current = revision if is_done else before.get("currentRevision", revision)
    status: KubernetesObject = {
        "observedGeneration": owner["metadata"]["generation"],
        "replicas": len(pods),
        "readyReplicas": sum(is_ready(pod) for pod in pods),
        "availableReplicas": sum(is_available(pod, spec.get("minReadySeconds", 0)) for pod in pods),
        "updatedReplicas": updated,
        "currentReplicas": sum(_label(pod, REVISION_LABEL) == current for pod in pods),
        "currentRevision": current,
        "updateRevision": revision,
        "collisionCount": 0,
    }
    writes.update_status(cluster.store, STATEFUL_SET, owner, status)


def _step(cluster: Cluster, owner: KubernetesObject, revision: str) -> None:
    """Create missing pods in order, then replace the outdated pod with the highest ordinal."""
    name, spec = owner["metadata"]["name"], owner["spec"]
    pods = {pod["metadata"]["name"]: pod for pod in cluster.store.owned_by(POD, owner)}
    if any("deletionTimestamp" in pod["metadata"] for pod in pods.values()):
        return
    desired_names = [f"{name}-{number}" for number in range(spec["replicas"])]
    for number, pod_name in enumerate(desired_names):
        if pod_name not in pods:
            labels = {
                REVISION_LABEL: revision,
                "statefulset.kubernetes.io/pod-name": pod_name,
                "apps.kubernetes.io/pod-index": str(number),
            }
            create_pod(
                cluster,
                STATEFUL_SET,
                owner,
                source="statefulset-controller",
                name=pod_name,
                labels=labels,
            )
            return
        # With OrderedReady, any unready pod blocks the update, even one of an outdated revision.
        is_ordered = spec["podManagementPolicy"] == "OrderedReady"
        if not is_ready(pods[pod_name]) and (
            is_ordered or _label(pods[pod_name], REVISION_LABEL) == revision
        ):
            return
    surplus = sorted(
        set(pods) - set(desired_names), key=lambda pod_name: int(pod_name.rpartition("-")[2])
    )
    rolling = spec["updateStrategy"]["type"] == "RollingUpdate"
    partition = (spec["updateStrategy"].get("rollingUpdate") or {}).get("partition", 0)
    old = [
        pod_name
        for pod_name in desired_names[partition:]
        if rolling and _label(pods[pod_name], REVISION_LABEL) != revision
    ]
    for pod_name in (surplus or old)[-1:]:
        writes.mark_for_deletion(cluster.store, POD, pods[pod_name])


def reconcile_daemon_set(cluster: Cluster, owner: KubernetesObject) -> None:
    """Keep one pod with the current template running on the node."""
    if "deletionTimestamp" in owner["metadata"]:
        return
    generation = owner["metadata"]["annotations"][TEMPLATE_GENERATION]
    all_pods = cluster.store.owned_by(POD, owner)
    pods = _active_pods(cluster, owner)
    rolling = owner["spec"]["updateStrategy"]["type"] == "RollingUpdate"
    if not all_pods:
        labels = {
            REVISION_LABEL: template_hash(owner["spec"]["template"]),
            GENERATION_LABEL: generation,
        }
        name = f"{owner['metadata']['name']}-{random_suffix()}"
        create_pod(
            cluster, DAEMON_SET, owner, source="daemonset-controller", name=name, labels=labels
        )
    elif rolling:
        for pod in pods:
            if _label(pod, GENERATION_LABEL) != generation:
                writes.mark_for_deletion(cluster.store, POD, pod)
    pods = _active_pods(cluster, owner)
    ready = sum(is_ready(pod) for pod in pods)
    status: KubernetesObject = {
        "observedGeneration": owner["metadata"]["generation"],
        "currentNumberScheduled": len(pods),
        "desiredNumberScheduled": 1,
        "numberMisscheduled": 0,
        "numberReady": ready,
        "updatedNumberScheduled": sum(_label(pod, GENERATION_LABEL) == generation for pod in pods),
        "numberAvailable": ready,
    }
    writes.update_status(cluster.store, DAEMON_SET, owner, status)


def _active_pods(cluster: Cluster, owner: KubernetesObject) -> list[KubernetesObject]:
    return [
        pod
        for pod in cluster.store.owned_by(POD, owner)
        if "deletionTimestamp" not in pod["metadata"]
    ]


def _label(pod: KubernetesObject, name: str) -> str:
    return str((pod["metadata"].get("labels") or {}).get(name, ""))
