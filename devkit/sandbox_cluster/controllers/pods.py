"""What a node reports of a pod, from the moment it takes it until it is gone.

As the kubelet does: the conditions in kubernetes/pkg/kubelet/status/generate.go, the phase in ``getPhase`` of
pkg/kubelet/kubelet_pods.go. Nothing here writes: that is for whoever plays a node.
"""

from dataclasses import dataclass, field, replace
from typing import Any

from devkit.sandbox_cluster import images
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import containers
from devkit.sandbox_cluster.controllers.containers import PodEvent
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.store import now

Object = dict[str, Any]

_INIT = "initContainers"
_KINDS = {_INIT: "initContainerStatuses", "containers": "containerStatuses"}


@dataclass(frozen=True)
class Report:
    """A pod's next status, when to look again (``None``: when it changes), and what to tell."""

    status: Object
    wait: float | None = None
    events: list[PodEvent] = field(default_factory=list)


def taken(pod: Object, host: str) -> Object:
    """Return the first status: its containers are being created."""
    present = now()
    status: Object = {
        "phase": "Pending",
        "hostIP": host,
        "startTime": present,
        "qosClass": "BestEffort",
        "conditions": [],
    }
    for kind, named in _KINDS.items():
        if pod["spec"].get(kind):
            status[named] = [containers.creating(each) for each in pod["spec"][kind]]
    _settle(pod, status, present)
    return status


def looked_after(cluster: Cluster, pod: Object, attempts: dict[str, int]) -> Report:
    """Take the next step of every container that has one to take."""
    report = Report(clone(pod["status"]))
    waits: list[float] = []
    for kind, named in _KINDS.items():
        if waits:  # the containers wait for the init containers
            break
        pairs = zip(pod["spec"].get(kind) or [], report.status.get(named) or [], strict=True)
        for container, was in pairs:
            if waits and kind == _INIT:  # each waits for the one before
                break
            step = containers.next_step(
                cluster,
                container,
                was,
                attempts,
                init=kind == _INIT and container.get("restartPolicy") != "Always",
                works=kind != _INIT and _ends(pod),
            )
            was.clear()
            was.update(step.status)
            waits += [] if step.wait is None else [step.wait]
            report.events.extend(step.events)
    _settle(pod, report.status, now())
    report.status.setdefault("podIP", _address(pod["metadata"]["uid"]))
    return replace(report, wait=min(waits, default=None))


def ended(pod: Object) -> Object:
    """Return the last status of a pod that was told to go: its containers have ended well."""
    status: Object = clone(pod.get("status") or {})
    every = status.get("containerStatuses") or []
    every[:] = [containers.stopped(each) for each in every]
    status["phase"] = "Succeeded"
    _say_ready(status, now(), "PodCompleted")
    return status


def is_settled(pod: Object) -> bool:
    """Say whether it was left running, so that nothing has to be done for it."""
    statuses = pod.get("status", {}).get("containerStatuses") or []
    runs = pod.get("status", {}).get("phase") == "Running"
    return runs and bool(statuses) and all(each["ready"] for each in statuses) and not _ends(pod)


def _ends(pod: Object) -> bool:
    """Say whether it is done once its containers have ended well, as a Job's."""
    return bool(pod["spec"].get("restartPolicy", "Always") != "Always")


def _settle(pod: Object, status: Object, present: str) -> None:
    """Set a pod's phase and conditions from its containers."""
    every = status.get("containerStatuses") or []
    begun = bool(every) and all(
        each["restartCount"] or "waiting" not in each["state"] for each in every
    )
    is_over = _ends(pod) and all("terminated" in each["state"] for each in every)
    status["phase"] = "Succeeded" if is_over else "Running" if begun else "Pending"
    initialized = all(each["ready"] for each in status.get("initContainerStatuses") or [])
    unready = [each["name"] for each in every if not each["ready"]]
    message = f"containers with unready status: [{' '.join(unready)}]"
    _put(status, "PodScheduled", present)
    _put(status, "Initialized", present, "" if initialized else "ContainersNotInitialized")
    if is_over:
        _say_ready(status, present, "PodCompleted")
    elif begun and not unready:
        _say_ready(status, present)
    else:
        _say_ready(status, present, "ContainersNotReady", message)


def _say_ready(status: Object, present: str, reason_not: str = "", message: str = "") -> None:
    for kind in ("ContainersReady", "Ready"):
        _put(status, kind, present, reason_not, message)


def _put(status: Object, kind: str, present: str, reason_not: str = "", message: str = "") -> None:
    """Set a condition: true without a reason why not."""
    word = "False" if reason_not else "True"
    known = next((each for each in status["conditions"] if each["type"] == kind), None)
    if known is None:
        known = {"type": kind, "status": "", "lastProbeTime": None}
        status["conditions"].append(known)
    if known["status"] != word:
        known |= {"status": word, "lastTransitionTime": present}
    said = {"reason": reason_not, "message": message}
    known |= said
    for name in [name for name, text in said.items() if not text]:
        del known[name]


def _address(uid: str) -> str:
    digest = images.another_digest(uid)
    return f"10.244.{int(digest[7:9], 16)}.{int(digest[9:11], 16)}"
