"""A node that plays the kubelet's part: it runs nothing and says of every pod what a kubelet would say.

What becomes of a pod is the sandbox cluster's (``controllers/pods.py``); the way it is told is the kubelet's:
the status at its own address, and at the end a deletion without grace (``syncPod``
in kubernetes/pkg/kubelet/status/status_manager.go).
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
"""Between two tries to reach an API server that is away."""

log = logging.getLogger(__name__)


@dataclass
class Life:
    """A pod here, and when it needs the next look."""

    pod: Object
    due: float | None
    attempts: dict[str, int] = field(default_factory=dict)

    @property
    def is_going(self) -> bool:
        """Whether it was told to go."""
        return "deletionTimestamp" in self.pod["metadata"]


class PlayedNode:
    """The only node of a control plane."""

    def __init__(self, client: httpx.Client, pace: Pace) -> None:
        """Play with ``client``, who may do everything."""
        self._client = client
        self._cluster = Cluster(pace=pace)
        self._lives: dict[str, Life] = {}
        self._news: queue.SimpleQueue[Object] = queue.SimpleQueue()
        self._is_over = threading.Event()

    def start(self) -> None:
        """Join the cluster, and look after pods from now on."""
        self._join()
        for work in (self._listen, self._look_after):
            threading.Thread(target=work, name=f"{NAME} {work.__name__}", daemon=True).start()

    def stop(self) -> None:
        """Leave the pods as they are."""
        self._is_over.set()

    def _join(self) -> None:
        """Register; the cluster takes its first taint away once it has seen that the node is ready."""
        room = {"cpu": "1000", "memory": "1000Gi", "pods": "10000"}
        ready = {"type": "Ready", "status": "True", "reason": "KubeletReady"}
        ready |= {"lastHeartbeatTime": now(), "lastTransitionTime": now()}
        self._send("POST", "/api/v1/nodes", {"metadata": {"name": NAME}})
        status = {"capacity": room, "allocatable": room, "conditions": [ready]}
        self._send("PATCH", f"/api/v1/nodes/{NAME}/status", {"status": status})
        wait_until(self._is_let_in, "The controllers' word that the node is ready")

    def _is_let_in(self) -> bool:
        return not self._client.get(f"/api/v1/nodes/{NAME}").json()["spec"].get("taints")

    # What the cluster says

    def _listen(self) -> None:
        while not self._is_over.is_set():
            try:
                for event in self._watched():
                    self._news.put(event)
            except httpx.HTTPError:
                time.sleep(_AGAIN_SECONDS)

    def _watched(self) -> Iterator[Object]:
        """Yield every pod that is here, and then each change; after a while it begins anew."""
        query = {"watch": "true", "fieldSelector": f"spec.nodeName={NAME}"}
        with self._client.stream("GET", "/api/v1/pods", params=query, timeout=600) as answer:
            answer.raise_for_status()
            for line in answer.iter_lines():
                event = json.loads(line)
                if event["type"] == "ERROR":  # such as 410: begin anew
                    return
                yield event

    # What the node does

    def _look_after(self) -> None:
        while not self._is_over.is_set():
            with contextlib.suppress(queue.Empty):
                self._note(self._news.get(timeout=self._seconds_to_next()))
            present = time.monotonic()
            for life in list(self._lives.values()):
                if life.due is not None and life.due <= present:
                    self._advance(life)

    def _seconds_to_next(self) -> float:
        due = [life.due for life in self._lives.values() if life.due is not None]
        return max(0.0, min([1.0, *(each - time.monotonic() for each in due)]))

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

    def _advance(self, life: Life) -> None:
        """Take a pod's next step. One that somebody removed meanwhile is none of ours any more."""
        life.due = None
        if life.is_going:
            self._report(life, pods.ended(life.pod))
            self._remove(life.pod)
            return
        report = pods.looked_after(self._cluster, life.pod, life.attempts)
        for event in report.events:
            self._tell(life.pod, event)
        life.due = None if report.wait is None else self._in(report.wait)
        self._report(life, report.status)

    def _report(self, life: Life, status: Object) -> None:
        metadata = {"uid": life.pod["metadata"]["uid"]}
        answer = self._send(
            "PATCH", f"{_path(life.pod)}/status", {"metadata": metadata, "status": status}
        )
        if answer:
            life.pod = {**life.pod, "status": answer["status"]}
        else:
            self._lives.pop(metadata["uid"], None)

    def _remove(self, pod: Object) -> None:
        whom = {"uid": pod["metadata"]["uid"]}
        self._send("DELETE", _path(pod), {"gracePeriodSeconds": 0, "preconditions": whom})

    def _tell(self, pod: Object, event: PodEvent) -> None:
        body = events.written(
            POD, pod, event.reason, event.message, source="kubelet", warning=event.warning
        )
        # Names are taken once, and the same may happen again.
        body["metadata"]["name"] += f".{time.monotonic_ns():x}"
        self._send("POST", f"/api/v1/namespaces/{body['metadata']['namespace']}/events", body)

    def _send(self, method: str, path: str, body: Object) -> Object:
        """Write, and go on trying while the API server is away."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        while not self._is_over.is_set():
            try:
                answer = self._client.request(
                    method,
                    path,
                    content=json.dumps(body),
                    headers={"Content-Type": kind},
                    params={} if method == "DELETE" else {"fieldManager": "kubelet"},
                )
            except httpx.HTTPError:
                time.sleep(_AGAIN_SECONDS)
                continue
            if answer.is_success:
                found: Object = answer.json()
                return found
            if not answer.is_server_error:
                log.debug("%s %s: %s", method, path, answer.text)
                return {}
            time.sleep(_AGAIN_SECONDS)
        return {}


def _path(pod: Object) -> str:
    return f"/api/v1/namespaces/{pod['metadata']['namespace']}/pods/{pod['metadata']['name']}"
