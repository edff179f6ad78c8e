"""What differs between workloads whose pods run images: how they roll out, and which pods are new.

The rollouts are judged as ``kubectl rollout status`` does (k8s.io/kubectl/pkg/polymorphichelpers/
rollout_status.go), and those of Argo Rollouts by the health that its own controller writes
(argo-rollouts/utils/rollout/rolloututil.go).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from deployments.clients import rollouts
from deployments.clients.cluster import RolloutPhase, RolloutStatus, StuckPod, WorkloadKind
from deployments.clients.cluster_objects import condition

Object = dict[str, Any]

POD_REVISION: Final = "controller-revision-hash"
POD_GENERATION: Final = "pod-template-generation"
TEMPLATE_GENERATION: Final = "deprecated.daemonset.template.generation"
ROLLOUT_HASH: Final = "rollouts-pod-template-hash"


@dataclass(frozen=True)
class KindOfPods:
    """One kind.

    Attributes:
        status: judges a rollout by the workload alone.
        is_new: whether a pod is of the workload's present revision; None where ReplicaSets tell.
        has_replica_sets: whether there are ReplicaSets between it and its pods.
        runs_always: whether there are pods all the time.
    """

    status: Callable[[Object], RolloutStatus]
    is_new: Callable[[Object, Object], bool] | None = None
    has_replica_sets: bool = False
    runs_always: bool = True


def _numbers(live: Object, **counts: Any) -> RolloutStatus:
    metadata, status = live["metadata"], live.get("status") or {}
    return RolloutStatus(
        phase=RolloutPhase.PROGRESSING,
        reason="",
        generation=metadata.get("generation", 0),
        observed_generation=int(status.get("observedGeneration") or 0),
        **counts,
    )


def _judged(seen: RolloutStatus, waits_for: str) -> RolloutStatus:
    if seen.observed_generation < seen.generation:
        return replace(seen, reason="The cluster has not begun with the new version yet.")
    if waits_for:
        return replace(seen, reason=waits_for)
    reason = f"{seen.available} of {seen.desired} pods run the new version."
    return replace(seen, phase=RolloutPhase.DONE, reason=reason)


def stateful_set(live: Object) -> RolloutStatus:
    """Pods are replaced one after the other, the last one first."""
    spec, status = live["spec"], live.get("status") or {}
    seen = _numbers(
        live,
        desired=spec.get("replicas", 1),
        updated=status.get("updatedReplicas", 0),
        ready=status.get("readyReplicas", 0),
        available=status.get("availableReplicas", 0),
        total=status.get("replicas", 0),
    )
    strategy = spec.get("updateStrategy") or {}
    partition = (strategy.get("rollingUpdate") or {}).get("partition") or 0
    # Once a template is restored, both revisions are equal again although pods of the failed one remain.
    is_outdated = seen.updated < seen.desired
    is_on_delete = strategy.get("type") == "OnDelete"
    is_updating = status.get("updateRevision") != status.get("currentRevision")
    if is_outdated and is_on_delete:
        waits_for = "Its update strategy is OnDelete: somebody has to delete its pods."
    elif is_outdated and partition:
        waits_for = f"Its partition keeps {partition} pods at the version before."
    elif seen.ready < seen.desired:
        waits_for = f"{seen.ready} of {seen.desired} pods are ready."
    elif is_outdated or (is_updating and not is_on_delete):
        waits_for = f"{seen.updated} of {seen.desired} pods are replaced."
    else:
        waits_for = ""
    return _judged(seen, waits_for)


def with_stuck_pods(seen: RolloutStatus, live: Object, pods: list[Object]) -> RolloutStatus:
    """Add the outdated pods that block a StatefulSet's rolling update because they are not ready.

    The controller waits for them to become ready before it replaces any pod:
    https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#forced-rollback
    """
    spec = live["spec"]
    strategy = spec.get("updateStrategy") or {}
    if seen.observed_generation < seen.generation or strategy.get("type") == "OnDelete":
        return seen
    partition = (strategy.get("rollingUpdate") or {}).get("partition") or 0
    first_updated = ((spec.get("ordinals") or {}).get("start") or 0) + partition
    stuck = tuple(
        StuckPod(pod["metadata"]["name"], pod["metadata"]["uid"])
        for pod in pods
        if not _of_update(pod, live)
        and "deletionTimestamp" not in pod["metadata"]
        and condition(pod, "Ready").get("status") != "True"
        and int(pod["metadata"]["name"].rpartition("-")[2]) >= first_updated
    )
    if not stuck:
        return seen
    names = " ".join(pod.name for pod in stuck)
    reason = (
        f"{seen.reason} Kubernetes does not replace an outdated pod that is not ready. To replace "
        f"it, run `kubectl delete pod {names} --namespace {live['metadata']['namespace']}`."
    )
    return replace(seen, reason=reason, stuck_pods=stuck)


def daemon_set(live: Object) -> RolloutStatus:
    """One pod on every node that it wants."""
    status = live.get("status") or {}
    seen = _numbers(
        live,
        desired=status.get("desiredNumberScheduled", 0),
        updated=status.get("updatedNumberScheduled", 0),
        ready=status.get("numberReady", 0),
        available=status.get("numberAvailable", 0),
        total=status.get("currentNumberScheduled", 0),
    )
    if seen.updated < seen.desired:
        waits_for = f"{seen.updated} of {seen.desired} pods are replaced."
    elif seen.available < seen.desired:
        waits_for = f"{seen.available} of {seen.desired} new pods are available."
    else:
        waits_for = ""
    return _judged(seen, waits_for)


def cron_job(live: Object) -> RolloutStatus:
    """Nothing rolls out: its next run takes the new image."""
    seen = _numbers(live)
    reason = "Its next run takes the new image."
    return replace(seen, phase=RolloutPhase.DONE, reason=reason)


_ARGO: Final = {"Healthy": RolloutPhase.DONE, "Degraded": RolloutPhase.FAILED}


def argo_rollout(live: Object) -> RolloutStatus:
    """Argo's controller says how it is; a pause waits for whoever promotes it there."""
    spec, status = live["spec"], live.get("status") or {}
    seen = _numbers(
        live,
        desired=spec.get("replicas", 1),
        updated=status.get("updatedReplicas", 0),
        ready=status.get("readyReplicas", 0),
        available=status.get("availableReplicas", 0),
        total=status.get("replicas", 0),
    )
    if seen.observed_generation < seen.generation:
        return _judged(seen, "")
    phase = str(status.get("phase") or "")
    said = str(status.get("message") or "").strip().rstrip(".")
    is_all = phase != "Healthy" or status.get("stableRS") == status.get("currentPodHash")
    reason = f"Argo Rollouts says: {phase or 'nothing yet'}{f' ({said})' if said else ''}."
    return replace(
        seen,
        phase=_ARGO.get(phase, RolloutPhase.PROGRESSING) if is_all else RolloutPhase.PROGRESSING,
        reason=reason,
    )


def _label(pod: Object, name: str) -> str:
    return str((pod["metadata"].get("labels") or {}).get(name, ""))


def _of_update(pod: Object, live: Object) -> bool:
    return _label(pod, POD_REVISION) == (live.get("status") or {}).get("updateRevision")


def _of_generation(pod: Object, live: Object) -> bool:
    annotations = live["metadata"].get("annotations") or {}
    return _label(pod, POD_GENERATION) == str(annotations.get(TEMPLATE_GENERATION, ""))


def _of_rollout(pod: Object, live: Object) -> bool:
    return _label(pod, ROLLOUT_HASH) == (live.get("status") or {}).get("currentPodHash")


KINDS: Final[Mapping[WorkloadKind, KindOfPods]] = {
    WorkloadKind.DEPLOYMENT: KindOfPods(rollouts.status_of, has_replica_sets=True),
    WorkloadKind.STATEFUL_SET: KindOfPods(stateful_set, is_new=_of_update),
    WorkloadKind.DAEMON_SET: KindOfPods(daemon_set, is_new=_of_generation),
    WorkloadKind.CRON_JOB: KindOfPods(cron_job, runs_always=False),
    WorkloadKind.ROLLOUT: KindOfPods(argo_rollout, is_new=_of_rollout, has_replica_sets=True),
}
