"""Pod admission: Pod Security and quotas, which reject pods but not their owning workloads."""

from typing import Any

from devkit.sandbox_cluster import pod_security
from devkit.sandbox_cluster.resources import NAMESPACE, POD, RESOURCE_QUOTA
from devkit.sandbox_cluster.store import ObjectStore

KubernetesObject = dict[str, Any]


def get_rejection_reason(store: ObjectStore, namespace: str, pod_spec: KubernetesObject) -> str:
    """Return the reason why the namespace rejects the pod, or "" if it is admitted."""
    reason = pod_security.get_rejection_reason(store.get(NAMESPACE, "", namespace), pod_spec)
    return reason or _check_quota(store, namespace)


def _check_quota(store: ObjectStore, namespace: str) -> str:
    for quota in store.all(RESOURCE_QUOTA, namespace):
        limit = (quota["spec"].get("hard") or {}).get("pods")
        used = _count_active_pods(store, namespace) if limit else 0
        if limit and used >= int(limit):
            return (
                f"exceeded quota: {quota['metadata']['name']}, requested: pods=1, "
                f"used: pods={used}, limited: pods={limit}"
            )
    return ""


def _count_active_pods(store: ObjectStore, namespace: str) -> int:
    phases = (pod.get("status", {}).get("phase") for pod in store.all(POD, namespace))
    return sum(phase not in {"Succeeded", "Failed"} for phase in phases)
