"""What is kept of a cluster's objects: small, comparable, and only what somebody asks about later."""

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
"""A ReplicaSet is called after its owner and the hash on its pods (``generateReplicaSetName`` in
kubernetes/pkg/controller/deployment/sync.go; ``createNewReplicaSet`` of Argo Rollouts likewise)."""
_OF_CRON_JOB: Final = re.compile(r"(.+)-\d{8,10}")
"""A CronJob's Job is called after it and the minute (``getJobName`` in cronjob_controllerv2.go)."""


@dataclass(frozen=True, slots=True, order=True)
class Image:
    """One thing that runs: a container of a workload and its image, or a service and its model."""

    workload_kind: str
    workload: str
    container: str
    """Empty for a model."""
    image: str
    """As the pod was told: a reference, or a model's address."""
    digest: str
    """Empty while nobody can tell."""

    @property
    def place(self) -> str:
        """Where it runs, as people read it."""
        return place_of(self.workload_kind, self.workload, self.container)

    def as_json(self) -> dict[str, str]:
        """Return it as a snapshot keeps it."""
        return {name: getattr(self, name) for name in self.__slots__}


@dataclass(frozen=True, slots=True)
class Pod:
    """One pod that has not ended."""

    uid: str
    owner: tuple[str, str]
    """The kind and name of its workload."""
    images: tuple[Image, ...]
    is_going: bool = False
    trouble: str = ""
    """Why it does not run, as a sentence."""


@dataclass(frozen=True, slots=True, order=True)
class SpecifiedImage:
    """What a workload was last told to run in one place, and by whom."""

    workload_kind: str
    workload: str
    container: str
    image: str
    digest: str
    """Of the reference, or our mark on a model; empty for a tag."""
    by: str = ""
    """The field manager that set it last and is not the portal; empty if it is as the portal left it."""
    at: datetime | None = None


@dataclass(frozen=True, slots=True)
class Workload:
    """One workload that a target binds."""

    kind: str
    name: str
    specified: tuple[SpecifiedImage, ...]
    is_short: bool
    """Whether fewer pods are ready than there should be."""
    is_stopped: bool
    """Whether somebody wants it to have no pods."""


def place_of(kind: str, workload: str, container: str = "") -> str:
    """Name a place as bindings do."""
    return f"{workload}/{container}" if container else f"{kind} {workload}"


# Pods


def pod_of(live: Object) -> Pod:
    """Keep of a pod what it runs."""
    metadata = live["metadata"]
    phase = (live.get("status") or {}).get("phase")
    ended = phase in {"Succeeded", "Failed"}
    troubles = rollouts.problems_of([live]) if not ended else ()
    return Pod(
        uid=metadata["uid"],
        owner=owner_of(live),
        images=() if ended else tuple(_images(live)),
        is_going="deletionTimestamp" in metadata,
        trouble=rollouts.sentence_of(troubles[0]) if troubles else "",
    )


def _images(live: Object) -> Iterator[Image]:
    kind, name = owner_of(live)
    annotations = inference.annotations_of(live)
    if kind == WorkloadKind.INFERENCE_SERVICE and inference.SOURCE in annotations:
        source, digest = annotations[inference.SOURCE], annotations.get(ANNOTATION_MODEL_DIGEST, "")
        yield Image(kind, name, "", source, digest)
        return
    for each in cluster_objects.containers_of(live):
        if each.image_id:  # else it never began
            yield Image(kind, name, each.container, each.image, each.runs_as or "")


def owner_of(pod: Object) -> tuple[str, str]:
    """Return the kind and name of the workload that a pod belongs to, without asking for what is between."""
    metadata = pod["metadata"]
    labels = metadata.get("labels") or {}
    if service := labels.get(inference.OF_SERVICE):
        return WorkloadKind.INFERENCE_SERVICE.value, service
    owners = [each for each in metadata.get("ownerReferences") or [] if each.get("controller")]
    if not owners:
        return "Pod", metadata["name"]
    kind, name = str(owners[0]["kind"]), str(owners[0]["name"])
    if kind == "ReplicaSet":
        for label, above in _HASHES.items():
            ending = f"-{labels.get(label, '')}"
            if len(ending) > 1 and name.endswith(ending):
                return above, name.removesuffix(ending)
    if kind == "Job" and (found := _OF_CRON_JOB.fullmatch(name)):
        return "CronJob", found[1]
    return kind, name


# Workloads


def workload_of(kind: str, live: Object) -> Workload:
    """Keep of a workload what it was told, and whether that is there."""
    if kind == WorkloadKind.INFERENCE_SERVICE:
        return _service_of(kind, live)
    name, spec, status = live["metadata"]["name"], live.get("spec") or {}, live.get("status") or {}
    wanted, ready = spec.get("replicas", 1), status.get("readyReplicas") or 0
    if kind == WorkloadKind.DAEMON_SET:
        wanted, ready = status.get("desiredNumberScheduled", 0), status.get("numberReady", 0)
    runs_always = KINDS[WorkloadKind(kind)].runs_always
    return Workload(
        kind=kind,
        name=name,
        specified=tuple(sorted(_specified(kind, name, live), key=lambda each: each.container)),
        is_short=runs_always and ready < wanted,
        is_stopped=runs_always and wanted == 0,
    )


def _specified(kind: str, name: str, live: Object) -> Iterator[SpecifiedImage]:
    pod = template_of(WorkloadKind(kind), live).get("spec") or {}
    for part in ("initContainers", "containers"):
        for each in pod.get(part) or []:
            image = each.get("image") or ""
            owners = cluster_objects.image_owners(kind, live, part, each["name"])
            by, at = _last_of(owners)
            digest = image.rpartition("@")[2] if "@" in image else ""
            yield SpecifiedImage(kind, name, each["name"], image, digest, by, at)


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
    """Return who wrote last, unless the portal owns the field still."""
    listed = list(owners)
    if not listed or any(name == FIELD_MANAGER for name, _ in listed):
        return "", None
    return max(listed, key=lambda each: each[1].timestamp() if each[1] else 0.0)
