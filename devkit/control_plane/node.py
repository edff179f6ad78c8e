"""A simulated kubelet that reports pod statuses without running containers.

The sandbox cluster (``controllers/pods.py``) computes each status. This module reports it as a
kubelet does: it patches the status subresource and finally deletes the pod with no grace period
(``syncPod`` in kubernetes/pkg/kubelet/status/status_manager.go).
"""

import contextlib
import json
import logging
import queue
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import httpx

from devkit.control_plane.starting import wait_until
from devkit.sandbox_cluster.cluster import Cluster, Pace
from devkit.sandbox_cluster.controllers import events, pods
from devkit.sandbox_cluster.controllers.containers import PodEvent
from devkit.sandbox_cluster.resources import POD
from devkit.sandbox_cluster.store import now

Object = dict[str, Any]
NAME: Final = "played-node"
_ADDRESS: Final = "10.0.0.1"
_AGAIN_SECONDS: Final = 0.5
"""Delay between retries while the API server is unavailable."""

log = logging.getLogger(__name__)


@dataclass
class Life:
    """A pod on this node and the time of its next sync."""

    pod: Object
    due: float | None
    attempts: dict[str, int] = field(default_factory=dict)

    @property
    def is_going(self) -> bool:
        """Whether the pod is marked for deletion."""
        return "deletionTimestamp" in self.pod["metadata"]


class PlayedNode:
    """The control plane's only node."""

    def __init__(self, client: httpx.Client, pace: Pace) -> None:
        """Create the node. ``client`` must have cluster administrator permissions."""
        self._client = client
        self._cluster = Cluster(pace=pace)
        self._lives: dict[str, Life] = {}
        self._news: queue.SimpleQueue[Object] = queue.SimpleQueue()
        self._is_over = threading.Event()

    def start(self) -> None:
        """Register the node and start syncing pods in the background."""
        self._join()
        for loop in (self._listen, self._look_after):
            threading.Thread(target=loop, name=f"{NAME} {loop.__name__}", daemon=True).start()

    def stop(self) -> None:
        """Stop syncing. Pods keep their current status."""
        self._is_over.set()

    def _join(self) -> None:
        """Register the node and wait until the node controller removes its initial taint."""
        capacity = {"cpu": "1000", "memory": "1000Gi", "pods": "10000"}
        ready = {"type": "Ready", "status": "True", "reason": "KubeletReady"}
        ready |= {"lastHeartbeatTime": now(), "lastTransitionTime": now()}
        self._send("POST", "/api/v1/nodes", {"metadata": {"name": NAME}})
        status = {"capacity": capacity, "allocatable": capacity, "conditions": [ready]}
        self._send("PATCH", f"/api/v1/nodes/{NAME}/status", {"status": status})
        wait_until(self._is_let_in, "the node to become schedulable")

    def _is_let_in(self) -> bool:
        return not self._client.get(f"/api/v1/nodes/{NAME}").json()["spec"].get("taints")

    # Watching the API server

    def _listen(self) -> None:
        while not self._is_over.is_set():
            try:
                for event in self._watched():
                    self._news.put(event)
            except httpx.HTTPError:
                time.sleep(_AGAIN_SECONDS)

    def _watched(self) -> Iterator[Object]:
        """Yield a watch event for each existing pod and each later change, until the watch ends."""
        query = {"watch": "true", "fieldSelector": f"spec.nodeName={NAME}"}
        with self._client.stream("GET", "/api/v1/pods", params=query, timeout=600) as response:
            response.raise_for_status()
            for line in response.iter_lines():
                event = json.loads(line)
                if event["type"] == "ERROR":  # for example 410 Gone: restart the watch
                    return
                yield event

    # Syncing pods

    def _look_after(self) -> None:
        while not self._is_over.is_set():
            with contextlib.suppress(queue.Empty):
                self._note(self._news.get(timeout=self._seconds_to_next()))
            current_time = time.monotonic()
            for tracked in list(self._lives.values()):
                if tracked.due is not None and tracked.due <= current_time:
                    self._advance(tracked)

    def _seconds_to_next(self) -> float:
        due = [tracked.due for tracked in self._lives.values() if tracked.due is not None]
        return max(0.0, min([1.0, *(due_at - time.monotonic() for due_at in due)]))

    def _note(self, event: Object) -> None:
        pod, pace = event["object"], self._cluster.pace
        uid = pod["metadata"]["uid"]
        if event["type"] == "DELETED":
            self._lives.pop(uid, None)
        elif uid not in self._lives:
            self._lives[uid] = Life(pod, None if pods.is_settled(pod) else self._in(pace.start))
            if not pod["status"].get("startTime"):
                self._report(self._lives[uid], pods.taken(pod, _ADDRESS))
        elif "deletionTimestamp" in pod["metadata"] and not self._lives[uid].is_going:
            self._lives[uid].pod, self._lives[uid].due = pod, self._in(pace.stop)

    def _in(self, seconds: float) -> float:
        return time.monotonic() + seconds

    def _advance(self, tracked: Life) -> None:
        """Advance a pod to its next state. Stop tracking the pod if it has been deleted."""
        tracked.due = None
        if tracked.is_going:
            self._report(tracked, pods.ended(tracked.pod))
            self._remove(tracked.pod)
            return
        report = pods.looked_after(self._cluster, tracked.pod, tracked.attempts)
        for event in report.events:
            self._tell(tracked.pod, event)
        tracked.due = None if report.wait is None else self._in(report.wait)
        self._report(tracked, report.status)

    def _report(self, tracked: Life, status: Object) -> None:
        metadata = {"uid": tracked.pod["metadata"]["uid"]}
        response = self._send(
            "PATCH", f"{_path(tracked.pod)}/status", {"metadata": metadata, "status": status}
        )
        if response:
            tracked.pod = {**tracked.pod, "status": response["status"]}
        else:
            self._lives.pop(metadata["uid"], None)

    def _remove(self, pod: Object) -> None:
        preconditions = {"uid": pod["metadata"]["uid"]}
        self._send("DELETE", _path(pod), {"gracePeriodSeconds": 0, "preconditions": preconditions})

    def _tell(self, pod: Object, event: PodEvent) -> None:
        body = events.written(
            POD, pod, event.reason, event.message, source="kubelet", warning=event.warning
        )
        # Event names must be unique, and the same event can recur.
        body["metadata"]["name"] += f".{time.monotonic_ns():x}"
        self._send("POST", f"/api/v1/namespaces/{body['metadata']['namespace']}/events", body)

    def _send(self, method: str, path: str, body: Object) -> Object:
        """Send a write request, retrying while the API server is unavailable."""
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        while not self._is_over.is_set():
            try:
                response = self._client.request(
                    method,
                    path,
                    content=json.dumps(body),
                    headers={"Content-Type": content_type},
                    params={} if method == "DELETE" else {"fieldManager": "kubelet"},
                )
            except httpx.HTTPError:
                time.sleep(_AGAIN_SECONDS)
                continue
            if response.is_success:
                payload: Object = response.json()
                return payload
            if not response.is_server_error:
                log.debug("%s %s: %s", method, path, response.text)
                return {}
            time.sleep(_AGAIN_SECONDS)
        return {}


def _path(pod: Object) -> str:
    return f"/api/v1/namespaces/{pod['metadata']['namespace']}/pods/{pod['metadata']['name']}"
