"""The simulated node, which accepts pods, pulls images, starts containers and reports failures."""

from dataclasses import dataclass, field
from typing import Any

from devkit.sandbox_cluster import writing
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import events, pods
from devkit.sandbox_cluster.resources import POD

Object = dict[str, Any]
NODE = "sandbox-node-1"


@dataclass
class Life:
    """A pod's next sync time and the number of start attempts for each container."""

    due: float | None
    attempts: dict[str, int] = field(default_factory=dict)
    stopping: bool = False


class Node:
    """The cluster's only node. Its state is not saved, so it resyncs every pod after a restart."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._lives: dict[str, Life] = {}

    def next_due(self) -> float | None:
        """Return the next time, on the cluster's clock, at which a pod needs a sync."""
        return min(
            (state.due for state in self._lives.values() if state.due is not None), default=None
        )

    def step(self, touched: set[str]) -> None:
        """Sync the pods that changed or are due."""
        store, current_time = self._cluster.store, self._cluster.clock()
        for uid in [tracked_uid for tracked_uid in self._lives if not store.has(tracked_uid)]:
            del self._lives[uid]
        states = self._lives.items()
        due = {uid for uid, state in states if state.due is not None and state.due <= current_time}
        for pod in store.called(POD, touched | due):
            self._look_at(pod)

    def _look_at(self, pod: Object) -> None:
        current_time, timings = self._cluster.clock(), self._cluster.pace
        uid = pod["metadata"]["uid"]
        if "deletionTimestamp" in pod["metadata"]:
            state = self._lives.setdefault(uid, Life(due=None))
            if not state.stopping:
                state.stopping = True
                state.due = current_time + timings.stop
                self._tell_killing(pod)
            elif state.due is not None and state.due <= current_time:
                self._finish(pod)
            return
        if uid not in self._lives:
            is_settled = pods.is_settled(pod)
            self._lives[uid] = Life(due=None if is_settled else current_time + timings.start)
            if not pod["spec"].get("nodeName"):
                self._take(pod)
            return
        state = self._lives[uid]
        if state.due is not None and state.due <= current_time:
            self._advance(pod, state)

    def _take(self, pod: Object) -> None:
        """Bind a pod to this node and report its containers as being created."""
        store = self._cluster.store
        bound = {
            **pod,
            "metadata": dict(pod["metadata"]),
            "spec": {**pod["spec"], "nodeName": NODE},
        }
        bound = writing.update_beside(store, POD, pod, bound, "kube-scheduler", "binding")
        status = pods.taken(pod, host="10.0.0.1")
        bound = writing.update_status(store, POD, bound, status, writing.NODE)
        metadata = pod["metadata"]
        message = f"Successfully assigned {metadata['namespace']}/{metadata['name']} to {NODE}"
        events.emit(store, POD, bound, "Scheduled", message, source="default-scheduler")

    def _advance(self, pod: Object, state: Life) -> None:
        """Update the pod's container statuses and schedule its next sync."""
        report = pods.looked_after(self._cluster, pod, state.attempts)
        store = self._cluster.store
        for event in report.events:
            events.emit(store, POD, pod, event.reason, event.message, warning=event.warning)
        state.due = None if report.wait is None else self._cluster.clock() + report.wait
        writing.update_status(store, POD, pod, report.status, writing.NODE)

    def _tell_killing(self, pod: Object) -> None:
        for container in pod["spec"].get("containers") or []:
            message = f"Stopping container {container['name']}"
            events.emit(self._cluster.store, POD, pod, "Killing", message)

    def _finish(self, pod: Object) -> None:
        store, metadata = self._cluster.store, pod["metadata"]
        writing.update_status(store, POD, pod, pods.ended(pod), writing.NODE)
        if not metadata.get("finalizers"):
            store.remove(POD, metadata["namespace"], metadata["name"])
