"""The node: takes pods, pulls their images, starts their containers, or says why it cannot."""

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
    """What the node remembers of a pod: when to look again, and how often each image was tried."""

    due: float | None
    attempts: dict[str, int] = field(default_factory=dict)
    stopping: bool = False


class Node:
    """The only node. Its memory is its own: after a restart it looks at every pod again."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._lives: dict[str, Life] = {}

    def next_due(self) -> float | None:
        """Answer when the next pod needs a look, by the cluster's clock."""
        return min(
            (life.due for life in self._lives.values() if life.due is not None), default=None
        )

    def step(self, touched: set[str]) -> None:
        """Look after the pods that have changed or are due."""
        store, present = self._cluster.store, self._cluster.clock()
        for uid in [each for each in self._lives if not store.has(each)]:
            del self._lives[uid]
        lives = self._lives.items()
        due = {uid for uid, life in lives if life.due is not None and life.due <= present}
        for pod in store.called(POD, touched | due):
            self._look_at(pod)

    def _look_at(self, pod: Object) -> None:
        present, pace = self._cluster.clock(), self._cluster.pace
        uid = pod["metadata"]["uid"]
        if "deletionTimestamp" in pod["metadata"]:
            life = self._lives.setdefault(uid, Life(due=None))
            if not life.stopping:
                life.stopping = True
                life.due = present + pace.stop
                self._tell_killing(pod)
            elif life.due is not None and life.due <= present:
                self._finish(pod)
            return
        if uid not in self._lives:
            is_settled = pods.is_settled(pod)
            self._lives[uid] = Life(due=None if is_settled else present + pace.start)
            if not pod["spec"].get("nodeName"):
                self._take(pod)
            return
        life = self._lives[uid]
        if life.due is not None and life.due <= present:
            self._advance(pod, life)

    def _take(self, pod: Object) -> None:
        """Schedule a pod here: it has containers that are being created."""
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

    def _advance(self, pod: Object, life: Life) -> None:
        """Write down what became of its containers, and when to look again."""
        report = pods.looked_after(self._cluster, pod, life.attempts)
        store = self._cluster.store
        for event in report.events:
            events.emit(store, POD, pod, event.reason, event.message, warning=event.warning)
        life.due = None if report.wait is None else self._cluster.clock() + report.wait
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
