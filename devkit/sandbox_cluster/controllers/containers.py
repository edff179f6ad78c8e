"""One container's way: creating, running, waiting, and every way in which it does not start."""

from dataclasses import dataclass, field
from typing import Any

from devkit.sandbox_cluster import images
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.faults import Fault
from devkit.sandbox_cluster.images import Image
from devkit.sandbox_cluster.store import now

Object = dict[str, Any]

STORAGE_INITIALIZER = "storage-initializer"
"""The init container by which KServe loads a model; its first argument is the model's address."""


@dataclass(frozen=True)
class PodEvent:
    """An event to emit."""

    reason: str
    message: str
    warning: bool = False


@dataclass(frozen=True)
class Next:
    """A container's next status, when to look again (``None``: no more), and what to tell."""

    status: Object
    wait: float | None = None
    events: list[PodEvent] = field(default_factory=list)


def creating(container: Object) -> Object:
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


def next_step(
    cluster: Cluster,
    container: Object,
    was: Object,
    attempts: dict[str, int],
    *,
    init: bool,
    works: bool = False,
) -> Next:
    """Decide what becomes of a container now. One that ``works`` ends by itself when it is done."""
    image = images.parse(container["image"])
    if was["ready"] or "terminated" in was["state"]:
        return _ending(cluster, was, image, works=works)
    if not image.valid:
        message = (
            f'Failed to apply default image tag "{image.reference}": '
            f'couldn\'t parse image name "{image.reference}": invalid reference format'
        )
        events = [PodEvent("InspectFailed", message, warning=True)]
        return Next(_waiting(was, "InvalidImageName", message), cluster.pace.back_off * 4, events)
    fault = _fault_of(cluster, container, image)
    kind = fault.kind if fault is not None else ""
    attempt = attempts.get(container["name"], 0)
    attempts[container["name"]] = attempt + 1
    if kind == "image_pull" and fault is not None:
        return _not_pulled(cluster, was, image, fault, attempt)
    if kind in {"crash_loop", "model_load"} and fault is not None:
        return _crashing(cluster, was, image, fault)
    if kind == "never_ready":
        running = _running(was, image, image.digest, ready=False)
        message = "Readiness probe failed: HTTP probe failed with statuscode: 503"
        events = [PodEvent("Unhealthy", message, warning=True)]
        return Next(running, cluster.pace.back_off, events)
    # A node reports the first of all names that an image has there, whichever it was pulled by.
    digest = images.another_digest(image.digest) if kind == "other_name" else image.digest
    status = _completed(was, image) if init else _running(was, image, digest, ready=True)
    ends_after = cluster.pace.work if works else None
    if fault is not None and kind == "short_lived":
        ends_after = fault.delay
    return Next(status, ends_after, _started(container["name"], image))


def _fault_of(cluster: Cluster, container: Object, image: Image) -> Fault | None:
    """Find what is wrong with a container: its image, or the model that it is to load."""
    fault = cluster.faults.of_image(image)
    if fault is None and container["name"] == STORAGE_INITIALIZER and container.get("args"):
        return cluster.faults.of_model(str(container["args"][0]))
    return fault


def _back_off(cluster: Cluster, count: int) -> float:
    doubled: float = cluster.pace.back_off * 2 ** min(count, 10)
    return min(doubled, cluster.pace.longest_back_off)


def _waiting(was: Object, reason: str, message: str) -> Object:
    waiting = {"reason": reason, "message": message}
    return {**was, "ready": False, "started": False, "state": {"waiting": waiting}}


def _not_pulled(cluster: Cluster, was: Object, image: Image, fault: Fault, attempt: int) -> Next:
    """Fail to pull, then back off, in turns, as the kubelet does."""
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
        return Next(_waiting(was, "ErrImagePull", cause), cluster.pace.start, events)
    message = f'Back-off pulling image "{image.reference}"'
    events = [
        PodEvent("BackOff", message),
        PodEvent("Failed", "Error: ImagePullBackOff", warning=True),
    ]
    waiting = _waiting(was, "ImagePullBackOff", f"{message}: ErrImagePull: {cause}")
    return Next(waiting, _back_off(cluster, attempt // 2), events)


def _crashing(cluster: Cluster, was: Object, image: Image, fault: Fault) -> Next:
    """Start and end at once, then wait ever longer to be started again.

    It never gets ready in between, as if it had a readiness probe.
    """
    if "running" not in was["state"]:
        running = _running(was, image, image.digest, ready=False)
        return Next(running, cluster.pace.start / 2, _started(was["name"], image))
    return _ended(cluster, was, fault)


def _ending(cluster: Cluster, was: Object, image: Image, *, works: bool) -> Next:
    """Leave a container that serves alone, unless it ends by itself.

    Without a readiness probe it was ready from its first moment on, and will be again.
    """
    fault = cluster.faults.of_image(image) if was["ready"] and "running" in was["state"] else None
    if fault is not None and fault.kind == "short_lived":
        return _ended(cluster, was, fault)
    is_done = works and "running" in was["state"]
    return Next(stopped(was) if is_done else was)


def _ended(cluster: Cluster, was: Object, fault: Fault) -> Next:
    present = now()
    ended: Object = {
        "exitCode": fault.exit_code,
        "reason": "Error",
        "startedAt": was["state"]["running"]["startedAt"],
        "finishedAt": present,
    }
    if fault.message:
        ended["message"] = fault.message
    wait = _back_off(cluster, was["restartCount"])
    message = f"back-off {wait:g}s restarting failed container={was['name']}"
    status = _waiting(was, "CrashLoopBackOff", message)
    status["lastState"] = {"terminated": ended}
    status["restartCount"] = was["restartCount"] + 1
    event = PodEvent("BackOff", f"Back-off restarting failed container {was['name']}", warning=True)
    return Next(status, wait, [event])


def _running(was: Object, image: Image, digest: str, *, ready: bool) -> Object:
    running = was["state"].get("running") or {"startedAt": now()}
    return {
        **was,
        "image": image.reference,
        "imageID": f"{image.repository}@{digest}",
        "ready": ready,
        "started": True,
        "state": {"running": running},
    }


def _completed(was: Object, image: Image) -> Object:
    return {**stopped(was), "image": image.reference, "imageID": image.id, "ready": True}


def stopped(was: Object) -> Object:
    """Return the status of a container that ended well."""
    present = now()
    begun = (was["state"].get("running") or {}).get("startedAt", present)
    ended = {"exitCode": 0, "reason": "Completed", "startedAt": begun, "finishedAt": present}
    return {**was, "ready": False, "started": False, "state": {"terminated": ended}}


def _started(name: str, image: Image) -> list[PodEvent]:
    return [
        PodEvent("Pulled", f'Container image "{image.reference}" already present on machine'),
        PodEvent("Created", f"Created container: {name}"),
        PodEvent("Started", f"Started container {name}"),
    ]
