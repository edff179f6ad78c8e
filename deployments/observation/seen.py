"""Compact, comparable summaries of the Kubernetes objects that the watcher tracks."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from deployments.clients import cluster_objects, inference, rollouts
from deployments.clients.cluster import FIELD_MANAGER, WorkloadKind
from deployments.clients.kinds import KINDS
from deployments.clients.places import template_of
from deployments.clients.serving import ANNOTATION_MODEL_DIGEST

Object = dict[str, Any]

_HASHES: Final = {
    "pod-template-hash": "Deployment",
    "rollouts-pod-template-hash": "Rollout",
}
"""A ReplicaSet's name is its owner's name plus its pods' template hash.

See ``generateReplicaSetName`` in kubernetes/pkg/controller/deployment/sync.go, and
``createNewReplicaSet`` in Argo Rollouts.
"""
_OF_CRON_JOB: Final = re.compile(r"(.+)-\d{8,10}")
"""A Job is named after its CronJob and scheduled minute (``getJobName`` in cronjob_controllerv2.go)."""


@dataclass(frozen=True, slots=True, order=True)
class Image:
    """A running container image, or a served model."""

    workload_kind: str
    workload: str
    container: str
    """Empty for a model."""
    image: str
    """The image reference in the pod spec, or the model URI."""
    digest: str
    """Empty if unknown."""

    @property
    def place(self) -> str:
        """The location as display text."""
        return place_of(self.workload_kind, self.workload, self.container)

    def as_json(self) -> dict[str, str]:
        """Serialize the image for a snapshot."""
        return {name: getattr(self, name) for name in self.__slots__}


@dataclass(frozen=True, slots=True)
class Pod:
    """A summary of a pod."""

    uid: str
    owner: tuple[str, str]
    """The kind and name of its workload."""
    images: tuple[Image, ...]
    is_going: bool = False
    trouble: str = ""
    """The reason why the pod is not running."""


@dataclass(frozen=True, slots=True, order=True)
class SpecifiedImage:
    """An image in a workload's spec, and the field manager that set it."""

    workload_kind: str
    workload: str
    container: str
    image: str
    digest: str
    """From the image reference or the model's annotation. Empty for a tag."""
    by: str = ""
    """The field manager that last set the image. Empty if Gatehouse still owns it."""
    at: datetime | None = None


@dataclass(frozen=True, slots=True)
class Workload:
    """A summary of a workload of a bound kind."""

    kind: str
    name: str
    specified: tuple[SpecifiedImage, ...]
    is_short: bool
    """Whether fewer pods are ready than desired."""
    is_stopped: bool
    """Whether the workload is scaled to zero or stopped."""


def place_of(kind: str, workload: str, container: str = "") -> str:
    """Format a location in the same way as a binding."""
    return f"{workload}/{container}" if container else f"{kind} {workload}"


# Pods


def pod_of(live: Object) -> Pod:
    """Summarize a pod object."""
    metadata = live["metadata"]
    phase = (live.get("status") or {}).get("phase")
    ended = phase in {"Succeeded", "Failed"}
    problems = rollouts.problems_of([live]) if not ended else ()
    return Pod(
        uid=metadata["uid"],
        owner=owner_of(live),
        images=() if ended else tuple(_images(live)),
        is_going="deletionTimestamp" in metadata,
        trouble=rollouts.sentence_of(problems[0]) if problems else "",
    )


def _images(live: Object) -> Iterator[Image]:
    kind, name = owner_of(live)
    annotations = inference.annotations_of(live)
    if kind == WorkloadKind.INFERENCE_SERVICE and inference.SOURCE in annotations:
        source, digest = annotations[inference.SOURCE], annotations.get(ANNOTATION_MODEL_DIGEST, "")
        yield Image(kind, name, "", source, digest)
        return
    for container in cluster_objects.containers_of(live):
        if container.image_id:  # otherwise it never started
            yield Image(kind, name, container.container, container.image, container.runs_as or "")


def owner_of(pod: Object) -> tuple[str, str]:
    """Return the kind and name of a pod's workload, without looking up intermediate owners."""
    metadata = pod["metadata"]
    labels = metadata.get("labels") or {}
    if service := labels.get(inference.OF_SERVICE):
        return WorkloadKind.INFERENCE_SERVICE.value, service
    owners = [
        reference
        for reference in metadata.get("ownerReferences") or []
        if reference.get("controller")
    ]
    if not owners:
        return "Pod", metadata["name"]
    kind, name = str(owners[0]["kind"]), str(owners[0]["name"])
    if kind == "ReplicaSet":
        for label, owner_kind in _HASHES.items():
            suffix = f"-{labels.get(label, '')}"
            if len(suffix) > 1 and name.endswith(suffix):
                return owner_kind, name.removesuffix(suffix)
    if kind == "Job" and (match := _OF_CRON_JOB.fullmatch(name)):
        return "CronJob", match[1]
    return kind, name


# Workloads


def workload_of(kind: str, live: Object) -> Workload:
    """Summarize a workload object's spec and readiness."""
    if kind == WorkloadKind.INFERENCE_SERVICE:
        return _service_of(kind, live)
    name, spec, status = live["metadata"]["name"], live.get("spec") or {}, live.get("status") or {}
    desired, ready = spec.get("replicas", 1), status.get("readyReplicas") or 0
    if kind == WorkloadKind.DAEMON_SET:
        desired, ready = status.get("desiredNumberScheduled", 0), status.get("numberReady", 0)
    runs_always = KINDS[WorkloadKind(kind)].runs_always
    return Workload(
        kind=kind,
        name=name,
        specified=tuple(sorted(_specified(kind, name, live), key=lambda image: image.container)),
        is_short=runs_always and ready < desired,
        is_stopped=runs_always and desired == 0,
    )


def _specified(kind: str, name: str, live: Object) -> Iterator[SpecifiedImage]:
    pod = template_of(WorkloadKind(kind), live).get("spec") or {}
    for part in ("initContainers", "containers"):
        for container in pod.get(part) or []:
            image = container.get("image") or ""
            owners = cluster_objects.image_owners(kind, live, part, container["name"])
            by, at = _last_of(owners)
            digest = image.rpartition("@")[2] if "@" in image else ""
            yield SpecifiedImage(kind, name, container["name"], image, digest, by, at)


def _service_of(kind: str, live: Object) -> Workload:
    name, spec = live["metadata"]["name"], live.get("spec") or {}
    predictor = inference.predictor_of(spec.get("predictor") or {})
    model = ("f:spec", "f:predictor", "f:model", "f:storageUri")
    by, at = _last_of(cluster_objects.owners_of(live, *model))
    is_stopped = inference.annotations_of(live).get(inference.STOP) == "true"
    ready = cluster_objects.condition(live, "Ready").get("status") == "True"
    specified = SpecifiedImage(kind, name, "", predictor.storage_uri, predictor.digest, by, at)
    return Workload(kind, name, (specified,), is_short=not ready, is_stopped=is_stopped)


def _last_of(owners: Iterable[cluster_objects.Owner]) -> tuple[str, datetime | None]:
    """Return the manager that wrote last, unless Gatehouse still owns the field."""
    managers = list(owners)
    if not managers or any(name == FIELD_MANAGER for name, _ in managers):
        return "", None
    return max(managers, key=lambda owner: owner[1].timestamp() if owner[1] else 0.0)
