"""Read what an import would register. Runs in a worker, because only workers reach clusters."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from typing import Any, NamedTuple, TypedDict

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.errors import InvalidInput
from deployments.clients.cluster import RunningContainer, WorkloadKind
from deployments.clients.cluster_objects import parse_containers
from deployments.clients.configuration import Configuration
from deployments.clients.watching import POD_KIND
from deployments.executors.approved_configuration import ObjectKey
from deployments.executors.kubernetes.clusters import ClusterClient
from deployments.executors.live_workloads import (
    LiveWorkload,
    can_bind,
    get_pinned_digest,
    get_repository,
)
from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.executors.selectors import get_required_labels, has_labels
from deployments.executors.watching import ReadsImportSource
from deployments.models import Target
from deployments.observation.objects import get_pod_owner
from deployments.targets.importing.configuration import digest_configurations
from deployments.targets.importing.idle_images import resolve_idle_image
from deployments.targets.importing.model_versions import LiveModel, read_live_models
from releases.contents.values import store_values


class LiveContainer(TypedDict):
    """A container of a workload. ``image`` is the reference in the pod template."""

    kind: str
    workload: str
    container: str
    image: str
    digest: str
    """Empty if no pod runs and the tag cannot be resolved."""
    is_idle: bool


class Inventory(TypedDict):
    """The live state of a target, as JSON.

    Attributes:
        sidecars: the digests of containers that are in no pod template, by repository.
        skipped: a message for each workload that cannot be imported.
        unsettled: a message for each container whose pods differ from each other or from its template.
        source: the executor's ``ImportSource``, with the digest of a ``HelmValues`` row for its values.
            Its ``images`` map each reference that no listed container has to its digest, if known.
        configuration: a keyed digest of each workload's and referenced ConfigMap's configuration.
    """

    containers: list[LiveContainer]
    sidecars: dict[str, list[str]]
    skipped: list[str]
    unsettled: list[str]
    source: dict[str, Any] | None
    configuration: dict[str, str]
    models: list[LiveModel]


class _Pod(NamedTuple):
    owner: tuple[str, str]
    is_active: bool
    containers: Sequence[RunningContainer]


def read_inventory(
    cluster: ClusterClient,
    target: Target,
    workloads: Sequence[LiveWorkload],
    configurations: Mapping[ObjectKey, Configuration],
    *,
    heartbeat: Callable[[], None] = lambda: None,
) -> Inventory:
    """Return the workloads' containers with the digests that their pods report.

    Raises:
        ClusterError, PermanentError, TransientError: the cluster or the source cannot be read.
    """
    required = get_required_labels(target)
    listed, _ = cluster.list_objects(
        POD_KIND,
        target.namespace,
        lambda pod: _parse_pod(pod) if has_labels(required, pod) else None,
    )
    pods = [pod for pod in listed if pod is not None]
    running: dict[tuple[str, str], list[RunningContainer]] = defaultdict(list)
    resolved: dict[str, set[str]] = defaultdict(set)
    for pod in pods:
        for container in pod.containers:
            resolved[container.image].add(container.effective_digest or "")
            if pod.is_active:
                running[pod.owner].append(container)
    inventory = Inventory(
        containers=[],
        sidecars={},
        skipped=[],
        unsettled=[],
        source=_read_source(target),
        configuration=digest_configurations(target, configurations),
        models=read_live_models(cluster, target, workloads),
    )
    for live in workloads:
        heartbeat()
        containers = running.pop((live.workload.kind.value, live.workload.name), [])
        if reason := _find_obstacle(cluster, live, containers):
            inventory["skipped"].append(f"{live.workload.kind} {live.workload.name}: {reason}")
        else:
            _add_workload(inventory, target, live, containers, resolved)
    inventory["skipped"] += [
        f"{kind} {name}: It is not a workload that can be bound. Remove it, or accept its finding."
        for kind, name in sorted(running)
    ]
    if source := inventory["source"]:
        listed_images = {entry["image"] for entry in inventory["containers"] if entry["digest"]}
        source["images"] = {
            image: _find_digest(target, image, resolved.get(image, set()))
            for image in source["images"]
            if image not in listed_images
        }
    return inventory


def _parse_pod(pod: dict[str, Any]) -> _Pod:
    """Summarize the started containers, except those of ``kubectl debug``."""
    debuggers = {container["name"] for container in pod["spec"].get("ephemeralContainers") or []}
    has_ended = (pod.get("status") or {}).get("phase") in {"Succeeded", "Failed"}
    return _Pod(
        get_pod_owner(pod),
        not has_ended and "deletionTimestamp" not in pod["metadata"],
        [
            container
            for container in parse_containers(pod)
            if container.effective_digest and container.container not in debuggers
        ],
    )


def _find_obstacle(
    cluster: ClusterClient, live: LiveWorkload, running: Sequence[RunningContainer]
) -> str:
    if live.workload.kind == WorkloadKind.INFERENCE_SERVICE:
        return "The cluster reports no digest for a model. Register the model and bind it."
    if not can_bind(live.workload.name):
        return "Its name is longer than 63 characters."
    if live.workload.kind == WorkloadKind.CRON_JOB:
        return ""
    if running:
        waiting = sorted(set(live.images) - {container.container for container in running})
        return f"Container {waiting[0]} has not started." if waiting else ""
    if cluster.current(live.workload).is_idle:
        return ""
    return "It has no running pod that the target covers."


def _add_workload(
    inventory: Inventory,
    target: Target,
    live: LiveWorkload,
    running: Sequence[RunningContainer],
    resolved: Mapping[str, set[str]],
) -> None:
    kind, name = live.workload.kind.value, live.workload.name
    for container, image in live.images.items():
        own = [instance for instance in running if instance.container == container]
        digests = {instance.effective_digest or "" for instance in own}
        # Admission webhooks may rewrite a pod's registry, so only the last part is compared.
        references = {instance.image.rpartition("/")[2] for instance in own}
        if len(digests) > 1 or references - {image.rpartition("/")[2]}:
            inventory["unsettled"].append(
                f"The pods of {kind} {name} do not all run the same, current image in container "
                f"{container}. Finish or restart its rollout."
            )
            continue
        digest = min(digests) if own else _find_digest(target, image, resolved.get(image, set()))
        inventory["containers"].append(
            LiveContainer(
                kind=kind,
                workload=name,
                container=container,
                image=image,
                digest=digest,
                is_idle=not own,
            )
        )
    for sidecar in running:
        if sidecar.container not in live.images:
            known = inventory["sidecars"].setdefault(get_repository(sidecar.image), [])
            known[:] = sorted({*known, sidecar.effective_digest or ""})


def _find_digest(target: Target, image: str, reported: set[str]) -> str:
    """Return the digest of an image that no workload runs. Empty if it is unknown."""
    return get_pinned_digest(image) or (
        min(reported) if len(reported) == 1 else resolve_idle_image(target, image)
    )


def _read_source(target: Target) -> dict[str, Any] | None:
    executor = get_executor(target)
    source = (
        executor.read_import_source(target) if isinstance(executor, ReadsImportSource) else None
    )
    if source is None:
        return None
    return {
        "summary": source.summary,
        "artifacts": [asdict(artifact) for artifact in source.artifacts],
        "facts": source.facts,
        "images": source.images,
        "test_images": list(source.test_images),
        "values_digest": None if source.values is None else _store_values(target, source.values),
    }


def _store_values(target: Target, values: Mapping[str, Any]) -> str:
    """Store the values encrypted, because they can contain secrets, and return their keyed digest."""
    try:
        with transaction.atomic():
            return store_values(lock_row(target.environment).pk, values).digest
    except InvalidInput as error:
        raise PermanentError(error.message) from error
