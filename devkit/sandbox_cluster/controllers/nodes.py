"""The simulated node, which accepts pods, pulls images, starts containers and reports failures."""

from dataclasses import dataclass, field
from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import events, pods
from devkit.sandbox_cluster.resources import POD

KubernetesObject = dict[str, Any]
NODE_NAME = "sandbox-node-1"


@dataclass
class PodState:
    """A pod's next sync time and the number of start attempts for each container."""

    due: float | None
    attempts: dict[str, int] = field(default_factory=dict)
    stopping: bool = False


class Node:
    """The cluster's only node. Its state is not saved, so it resyncs every pod after a restart."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._pod_states: dict[str, PodState] = {}

    def next_due(self) -> float | None:
        """Return the next time, on the cluster's clock, at which a pod needs a sync."""
        return min(
            (state.due for state in self._pod_states.values() if state.due is not None),
            default=None,
        )

    def step(self, touched: set[str]) -> None:
        """Sync the pods that changed or are due."""
        store, current_time = self._cluster.store, self._cluster.clock()
        for uid in [tracked_uid for tracked_uid in self._pod_states if not store.has(tracked_uid)]:
            del self._pod_states[uid]
        states = self._pod_states.items()
        due = {uid for uid, state in states if state.due is not None and state.due <= current_time}
        for pod in store.by_uids(POD, touched | due):
            self._sync_pod(pod)

    def _sync_pod(self, pod: KubernetesObject) -> None:
        current_time, timings = self._cluster.clock(), self._cluster.timings
        uid = pod["metadata"]["uid"]
        if "deletionTimestamp" in pod["metadata"]:
            state = self._pod_states.setdefault(uid, PodState(due=None))
            if not state.stopping:
                state.stopping = True
                state.due = current_time + timings.stop
                self._emit_killing_events(pod)
            elif state.due is not None and state.due <= current_time:
                self._finish(pod)
            return
        if uid not in self._pod_states:
            is_settled = pods.is_settled(pod)
            self._pod_states[uid] = PodState(
                due=None if is_settled else current_time + timings.start
            )
            if not pod["spec"].get("nodeName"):
                self._bind(pod)
            return
        state = self._pod_states[uid]
        if state.due is not None and state.due <= current_time:
            self._advance(pod, state)

    def _bind(self, pod: KubernetesObject) -> None:
        """Bind a pod to this node and report its containers as being created."""
        store = self._cluster.store
        bound = {
            **pod,
            "metadata": dict(pod["metadata"]),
            "spec": {**pod["spec"], "nodeName": NODE_NAME},
        }
        bound = writes.update_subresource(store, POD, pod, bound, "kube-scheduler", "binding")
        status = pods.build_initial_status(pod, host="10.0.0.1")
        bound = writes.update_status(store, POD, bound, status, writes.KUBELET_MANAGER)
        metadata = pod["metadata"]
        message = f"Successfully assigned {metadata['namespace']}/{metadata['name']} to {NODE_NAME}"
        events.emit_event(store, POD, bound, "Scheduled", message, source="default-scheduler")

    def _advance(self, pod: KubernetesObject, state: PodState) -> None:
        """Update the pod's container statuses and schedule its next sync."""
        report = pods.sync_pod(self._cluster, pod, state.attempts)
        store = self._cluster.store
        for event in report.events:
            events.emit_event(store, POD, pod, event.reason, event.message, warning=event.warning)
        state.due = None if report.wait is None else self._cluster.clock() + report.wait
        writes.update_status(store, POD, pod, report.status, writes.KUBELET_MANAGER)

    def _emit_killing_events(self, pod: KubernetesObject) -> None:
        for container in pod["spec"].get("containers") or []:
            message = f"Stopping container {container['name']}"
            events.emit_event(self._cluster.store, POD, pod, "Killing", message)

    def _finish(self, pod: KubernetesObject) -> None:
        store, metadata = self._cluster.store, pod["metadata"]
        writes.update_status(store, POD, pod, pods.build_final_status(pod), writes.KUBELET_MANAGER)
        if not metadata.get("finalizers"):
            store.remove(POD, metadata["namespace"], metadata["name"])
