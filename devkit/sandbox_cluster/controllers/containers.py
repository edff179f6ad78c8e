"""Simulate a container's lifecycle, including each way in which it can fail to start."""

from dataclasses import dataclass, field
from typing import Any

from devkit.sandbox_cluster import images
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.faults import Fault
from devkit.sandbox_cluster.images import Image
from devkit.sandbox_cluster.store import now

KubernetesObject = dict[str, Any]

STORAGE_INITIALIZER = "storage-initializer"
"""The KServe init container that loads a model. Its first argument is the model's storage URI."""


@dataclass(frozen=True)
class PodEvent:
    """An event to emit."""

    reason: str
    message: str
    warning: bool = False


@dataclass(frozen=True)
class ContainerTransition:
    """A container's next status, the delay until its next sync (``None`` for none) and its events."""

    status: KubernetesObject
    wait: float | None = None
    events: list[PodEvent] = field(default_factory=list)


def build_creating_status(container: KubernetesObject) -> KubernetesObject:
    return {
        "name": container["name"],
        "image": container["image"],
        "imageID": "",
        "ready": False,
        "started": False,
        "restartCount": 0,
        "state": {"waiting": {"reason": "ContainerCreating"}},
        "lastState": {},
    }


def compute_transition(
    cluster: Cluster,
    container: KubernetesObject,
    previous: KubernetesObject,
    attempts: dict[str, int],
    *,
    init: bool,
    runs_to_completion: bool = False,
) -> ContainerTransition:
    """Compute a container's next state. A container with ``runs_to_completion`` exits when done."""
    image = images.parse_image_reference(container["image"])
    if previous["ready"] or "terminated" in previous["state"]:
        return _exit_if_due(cluster, previous, image, runs_to_completion=runs_to_completion)
    if not image.valid:
        message = (
            f'Failed to apply default image tag "{image.reference}": '
            f'couldn\'t parse image name "{image.reference}": invalid reference format'
        )
        events = [PodEvent("InspectFailed", message, warning=True)]
        return ContainerTransition(
            _waiting_status(previous, "InvalidImageName", message),
            cluster.timings.back_off * 4,
            events,
        )
    fault = _find_fault(cluster, container, image)
    kind = fault.kind if fault is not None else ""
    attempt = attempts.get(container["name"], 0)
    attempts[container["name"]] = attempt + 1
    if kind == "image_pull" and fault is not None:
        return _fail_pull(cluster, previous, image, fault, attempt)
    if kind in {"crash_loop", "model_load"} and fault is not None:
        return _crash_loop(cluster, previous, image, fault)
    if kind == "never_ready":
        running = _running_status(previous, image, image.digest, ready=False)
        message = "Readiness probe failed: HTTP probe failed with statuscode: 503"
        events = [PodEvent("Unhealthy", message, warning=True)]
        return ContainerTransition(running, cluster.timings.back_off, events)
    # A node reports the first name it has for an image, regardless of the name used to pull it.
    digest = images.derive_digest(image.digest) if kind == "other_name" else image.digest
    status = (
        _completed_status(previous, image)
        if init
        else _running_status(previous, image, digest, ready=True)
    )
    ends_after = cluster.timings.work if runs_to_completion else None
    if fault is not None and kind == "short_lived":
        ends_after = fault.delay
    return ContainerTransition(status, ends_after, _start_events(container["name"], image))


def _find_fault(cluster: Cluster, container: KubernetesObject, image: Image) -> Fault | None:
    """Return the fault that affects the container's image or the model it loads, if any."""
    fault = cluster.faults.find_for_image(image)
    if fault is None and container["name"] == STORAGE_INITIALIZER and container.get("args"):
        return cluster.faults.find_for_model(str(container["args"][0]))
    return fault


def _back_off(cluster: Cluster, count: int) -> float:
    doubled: float = cluster.timings.back_off * 2 ** min(count, 10)
    return min(doubled, cluster.timings.max_back_off)


def _waiting_status(previous: KubernetesObject, reason: str, message: str) -> KubernetesObject:
    waiting = {"reason": reason, "message": message}
    return {**previous, "ready": False, "started": False, "state": {"waiting": waiting}}


def _fail_pull(
    cluster: Cluster, previous: KubernetesObject, image: Image, fault: Fault, attempt: int
) -> ContainerTransition:
    """Alternate between ErrImagePull and ImagePullBackOff, as the kubelet does."""
    cause = fault.message or (
        f'failed to pull and unpack image "{image.reference}": failed to resolve reference '
        f'"{image.reference}": {image.reference}: not found'
    )
    if attempt % 2 == 0:
        events = [
            PodEvent("Pulling", f'Pulling image "{image.reference}"'),
            PodEvent("Failed", f'Failed to pull image "{image.reference}": {cause}', warning=True),
            PodEvent("Failed", "Error: ErrImagePull", warning=True),
        ]
        return ContainerTransition(
            _waiting_status(previous, "ErrImagePull", cause), cluster.timings.start, events
        )
    message = f'Back-off pulling image "{image.reference}"'
    events = [
        PodEvent("BackOff", message),
        PodEvent("Failed", "Error: ImagePullBackOff", warning=True),
    ]
    waiting = _waiting_status(previous, "ImagePullBackOff", f"{message}: ErrImagePull: {cause}")
    return ContainerTransition(waiting, _back_off(cluster, attempt // 2), events)


def _crash_loop(
    cluster: Cluster, previous: KubernetesObject, image: Image, fault: Fault
) -> ContainerTransition:
    """Start and crash immediately, then back off for longer each time.

    The container never becomes ready, as if it had a readiness probe.
    """
    if "running" not in previous["state"]:
        running = _running_status(previous, image, image.digest, ready=False)
        return ContainerTransition(
            running, cluster.timings.start / 2, _start_events(previous["name"], image)
        )
    return _crash(cluster, previous, fault)


def _exit_if_due(
    cluster: Cluster, previous: KubernetesObject, image: Image, *, runs_to_completion: bool
) -> ContainerTransition:
    """Leave a ready container unchanged unless it is due to exit.

    Without a readiness probe, it is ready as soon as it starts, and again after each restart.
    """
    fault = (
        cluster.faults.find_for_image(image)
        if previous["ready"] and "running" in previous["state"]
        else None
    )
    if fault is not None and fault.kind == "short_lived":
        return _crash(cluster, previous, fault)
    is_done = runs_to_completion and "running" in previous["state"]
    return ContainerTransition(build_stopped_status(previous) if is_done else previous)


def _crash(cluster: Cluster, previous: KubernetesObject, fault: Fault) -> ContainerTransition:
    timestamp = now()
    terminated: KubernetesObject = {
        "exitCode": fault.exit_code,
        "reason": "Error",
        "startedAt": previous["state"]["running"]["startedAt"],
        "finishedAt": timestamp,
    }
    if fault.message:
        terminated["message"] = fault.message
    wait = _back_off(cluster, previous["restartCount"])
    message = f"back-off {wait:g}s restarting failed container={previous['name']}"
    status = _waiting_status(previous, "CrashLoopBackOff", message)
    status["lastState"] = {"terminated": terminated}
    status["restartCount"] = previous["restartCount"] + 1
    event = PodEvent(
        "BackOff", f"Back-off restarting failed container {previous['name']}", warning=True
    )
    return ContainerTransition(status, wait, [event])


def _running_status(
    previous: KubernetesObject, image: Image, digest: str, *, ready: bool
) -> KubernetesObject:
    running = previous["state"].get("running") or {"startedAt": now()}
    return {
        **previous,
        "image": image.reference,
        "imageID": f"{image.repository}@{digest}",
        "ready": ready,
        "started": True,
        "state": {"running": running},
    }


def _completed_status(previous: KubernetesObject, image: Image) -> KubernetesObject:
    return {
        **build_stopped_status(previous),
        "image": image.reference,
        "imageID": image.id,
        "ready": True,
    }


def build_stopped_status(previous: KubernetesObject) -> KubernetesObject:
    """Return the status of a container that exited successfully."""
    timestamp = now()
    started_at = (previous["state"].get("running") or {}).get("startedAt", timestamp)
    terminated = {
        "exitCode": 0,
        "reason": "Completed",
        "startedAt": started_at,
        "finishedAt": timestamp,
    }
    return {**previous, "ready": False, "started": False, "state": {"terminated": terminated}}


def _start_events(name: str, image: Image) -> list[PodEvent]:
    return [
        PodEvent("Pulled", f'Container image "{image.reference}" already present on machine'),
        PodEvent("Created", f"Created container: {name}"),
        PodEvent("Started", f"Started container {name}"),
    ]
