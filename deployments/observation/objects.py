"""Compact, comparable summaries of the Kubernetes objects that the watcher tracks."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from deployments.clients import cluster_objects, inference, rollouts
from deployments.clients.api_resources import get_pod_template
from deployments.clients.cluster import FIELD_MANAGER, WorkloadKind
from deployments.clients.configuration import (
    Configuration,
    find_config_maps,
    parse_debug_containers,
    parse_workload_configuration,
)
from deployments.clients.serving import ANNOTATION_MODEL_DIGEST
from deployments.clients.workload_kinds import WORKLOAD_BEHAVIORS

KubernetesObject = dict[str, Any]

MAX_LOCATION_LENGTH: Final = 200
"""The length of ``Finding.place``. Names of pods and ConfigMaps can be longer."""
_OWNER_KIND_BY_HASH_LABEL: Final = {
    "pod-template-hash": "Deployment",
    "rollouts-pod-template-hash": "Rollout",
}
"""A ReplicaSet's name is its owner's name plus its pods' template hash.

See ``generateReplicaSetName`` in kubernetes/pkg/controller/deployment/sync.go, and
``createNewReplicaSet`` in Argo Rollouts.
"""
_CRON_JOB_NAME: Final = re.compile(r"(.+)-\d{8,10}")
"""A Job is named after its CronJob and scheduled minute (``getJobName`` in cronjob_controllerv2.go)."""


class ReportedKind(StrEnum):
    """The workload kinds of what a snapshot source reports. The workload is the source's name."""

    ARTIFACT = "ReportedArtifact"
    """The container is the artifact's name."""
    SIDECAR = "ReportedSidecar"
    OTHER = "ReportedOther"


@dataclass(frozen=True, slots=True, order=True)
class ObservedImage:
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
        return format_location(self.workload_kind, self.workload, self.container)

    @property
    def is_unverified(self) -> bool:
        """Whether a source reported it, but it cannot be compared. A sidecar is never compared."""
        return not self.digest and self.workload_kind in {ReportedKind.ARTIFACT, ReportedKind.OTHER}

    def as_json(self) -> dict[str, str]:
        """Serialize the image for a snapshot."""
        return {name: getattr(self, name) for name in self.__slots__}


@dataclass(frozen=True, slots=True, order=True)
class JobRun:
    """A pod of a Job, or a standalone pod, that has started."""

    created_at: str
    owner: tuple[str, str]
    uid: str
    """Of the Job or the standalone pod. Empty for a CronJob, whose runs are reported together."""
    images: tuple[ObservedImage, ...]


@dataclass(frozen=True, slots=True)
class DebuggedPod:
    """A pod with ephemeral containers."""

    name: str
    uid: str
    containers: Configuration
    count: int
    ended_at: str
    """When the last of them exited. Empty unless all have."""


@dataclass(frozen=True, slots=True)
class ObservedPod:
    """A summary of a pod."""

    uid: str
    owner: tuple[str, str]
    """The kind and name of its workload."""
    images: tuple[ObservedImage, ...]
    is_terminating: bool = False
    error: str = ""
    """The reason why the pod is not running."""
    has_ended: bool = False
    job: JobRun | None = None
    debugged: DebuggedPod | None = None


@dataclass(frozen=True, slots=True, order=True)
class WorkloadSpecImage:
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
class ObservedWorkload:
    """A summary of a workload of a bound kind."""

    kind: str
    name: str
    specified: tuple[WorkloadSpecImage, ...]
    is_degraded: bool
    """Whether fewer pods are ready than desired."""
    is_stopped: bool
    """Whether the workload is scaled to zero or stopped."""
    may_idle: bool = False
    """Whether it is normal that no pod runs, because of a schedule or an autoscaler."""
    configuration: Configuration | None = None
    config_maps: tuple[str, ...] = ()
    """The names of the ConfigMaps that it references."""
    template_from: str = ""
    """For a Rollout with ``workloadRef``, the name of the Deployment that holds its template."""

    def with_template_of(self, source: ObservedWorkload) -> ObservedWorkload:
        """Return a copy with the images and configuration of another workload."""
        specified = tuple(
            replace(image, workload_kind=self.kind, workload=self.name)
            for image in source.specified
        )
        return replace(
            self,
            specified=specified,
            configuration=source.configuration,
            config_maps=source.config_maps,
        )


def format_location(kind: str, workload: str, container: str = "") -> str:
    """Format a location in the same way as a binding."""
    location = f"{workload}/{container}" if container else f"{kind} {workload}"
    return location[:MAX_LOCATION_LENGTH]


# Pods


def parse_pod(live: KubernetesObject) -> ObservedPod:
    metadata = live["metadata"]
    phase = (live.get("status") or {}).get("phase")
    ended = phase in {"Succeeded", "Failed"}
    problems = rollouts.get_pod_problems([live]) if not ended else ()
    owner, images = get_pod_owner(live), tuple(_images(live))
    return ObservedPod(
        uid=metadata["uid"],
        owner=owner,
        images=() if ended else images,
        is_terminating="deletionTimestamp" in metadata,
        error=rollouts.format_pod_problem(problems[0]) if problems else "",
        has_ended=ended,
        job=_parse_job_run(metadata, owner, images),
        debugged=_parse_debugged_pod(live),
    )


def _parse_job_run(
    metadata: KubernetesObject, owner: tuple[str, str], images: tuple[ObservedImage, ...]
) -> JobRun | None:
    if not images or owner[0] not in {"Job", "CronJob", "Pod"}:
        return None
    uid = (metadata.get("ownerReferences") or [metadata])[0]["uid"]
    return JobRun(
        metadata["creationTimestamp"], owner, "" if owner[0] == "CronJob" else uid, images
    )


def _parse_debugged_pod(live: KubernetesObject) -> DebuggedPod | None:
    metadata, count = live["metadata"], len(live["spec"].get("ephemeralContainers") or [])
    if not count:
        return None
    exits = [
        finished_at
        for status in (live.get("status") or {}).get("ephemeralContainerStatuses") or []
        if (finished_at := ((status.get("state") or {}).get("terminated") or {}).get("finishedAt"))
    ]
    ended_at = max(exits) if len(exits) == count else ""
    return DebuggedPod(
        metadata["name"], metadata["uid"], parse_debug_containers(live), count, ended_at
    )


def _images(live: KubernetesObject) -> Iterator[ObservedImage]:
    kind, name = get_pod_owner(live)
    annotations = inference.get_annotations(live)
    if kind == WorkloadKind.INFERENCE_SERVICE and inference.SOURCE_URI_ANNOTATION in annotations:
        source, digest = (
            annotations[inference.SOURCE_URI_ANNOTATION],
            annotations.get(ANNOTATION_MODEL_DIGEST, ""),
        )
        yield ObservedImage(kind, name, "", source, digest)
        return
    for container in cluster_objects.parse_containers(live):
        if container.image_id:  # otherwise it never started
            yield ObservedImage(
                kind, name, container.container, container.image, container.effective_digest or ""
            )


def get_pod_owner(pod: KubernetesObject) -> tuple[str, str]:
    """Return the kind and name of a pod's workload, without looking up intermediate owners."""
    metadata = pod["metadata"]
    labels = metadata.get("labels") or {}
    if service := labels.get(inference.SERVICE_LABEL):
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
        for label, owner_kind in _OWNER_KIND_BY_HASH_LABEL.items():
            suffix = f"-{labels.get(label, '')}"
            if len(suffix) > 1 and name.endswith(suffix):
                return owner_kind, name.removesuffix(suffix)
    if kind == "Job" and (match := _CRON_JOB_NAME.fullmatch(name)):
        return "CronJob", match[1]
    return kind, name


# Workloads


def parse_workload(kind: str, live: KubernetesObject) -> ObservedWorkload:
    """Summarize a workload object's spec and readiness."""
    if kind == WorkloadKind.INFERENCE_SERVICE:
        return _parse_inference_service(kind, live)
    name, spec, status = live["metadata"]["name"], live.get("spec") or {}, live.get("status") or {}
    desired, ready = spec.get("replicas", 1), status.get("readyReplicas") or 0
    if kind == WorkloadKind.DAEMON_SET:
        desired, ready = status.get("desiredNumberScheduled", 0), status.get("numberReady", 0)
    runs_always = WORKLOAD_BEHAVIORS[WorkloadKind(kind)].runs_always
    return ObservedWorkload(
        kind=kind,
        name=name,
        specified=tuple(
            sorted(_specified_images(kind, name, live), key=lambda image: image.container)
        ),
        is_degraded=runs_always and ready < desired,
        is_stopped=runs_always and desired == 0,
        may_idle=not runs_always,
        configuration=parse_workload_configuration(WorkloadKind(kind), live),
        config_maps=find_config_maps(WorkloadKind(kind), live),
        template_from=cluster_objects.get_referenced_deployment(live),
    )


def _specified_images(kind: str, name: str, live: KubernetesObject) -> Iterator[WorkloadSpecImage]:
    pod = get_pod_template(WorkloadKind(kind), live).get("spec") or {}
    for part in ("initContainers", "containers"):
        for container in pod.get(part) or []:
            image = container.get("image") or ""
            owners = cluster_objects.get_image_field_owners(kind, live, part, container["name"])
            by, at = _last_foreign_writer(owners)
            digest = image.rpartition("@")[2] if "@" in image else ""
            yield WorkloadSpecImage(kind, name, container["name"], image, digest, by, at)


def _parse_inference_service(kind: str, live: KubernetesObject) -> ObservedWorkload:
    name, spec = live["metadata"]["name"], live.get("spec") or {}
    predictor = inference.parse_predictor(spec.get("predictor") or {})
    model = ("f:spec", "f:predictor", "f:model", "f:storageUri")
    by, at = _last_foreign_writer(cluster_objects.get_field_owners(live, *model))
    is_stopped = inference.get_annotations(live).get(inference.STOP_ANNOTATION) == "true"
    ready = cluster_objects.get_condition(live, "Ready").get("status") == "True"
    specified = WorkloadSpecImage(kind, name, "", predictor.storage_uri, predictor.digest, by, at)
    return ObservedWorkload(
        kind,
        name,
        (specified,),
        is_degraded=not ready,
        is_stopped=is_stopped,
        may_idle=predictor.replicas == 0 and not is_stopped,
        configuration=parse_workload_configuration(WorkloadKind(kind), live),
        config_maps=find_config_maps(WorkloadKind(kind), live),
    )


def _last_foreign_writer(
    owners: Iterable[cluster_objects.FieldOwner],
) -> tuple[str, datetime | None]:
    """Return the manager that wrote last, unless Gatehouse still owns the field."""
    managers = list(owners)
    if not managers or any(name == FIELD_MANAGER for name, _ in managers):
        return "", None
    return max(managers, key=lambda owner: owner[1].timestamp() if owner[1] else 0.0)
