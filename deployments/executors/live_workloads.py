"""Read the workloads that a target covers. Nothing here changes the cluster."""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from deployments.clients.api_resources import get_pod_template
from deployments.clients.cluster import (
    ClusterAccessDenied,
    ClusterRejected,
    ClusterUnavailable,
    Workload,
    WorkloadKind,
    WorkloadMissing,
)
from deployments.clients.cluster_objects import get_referenced_deployment
from deployments.executors.kubernetes.clusters import ClusterClient
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.selectors import SELECTOR_FIELD, get_required_labels, has_labels
from deployments.models import Target
from deployments.models.target import DNS_NAME

ContainerKey = tuple[str, str, str]
"""The workload kind, workload name and container."""


@dataclass(frozen=True)
class LiveWorkload:
    """A workload, the object that the cluster returned, and its image references by container."""

    workload: Workload
    body: Mapping[str, Any]
    images: Mapping[str, str]

    def key(self, container: str) -> ContainerKey:
        return self.workload.kind.value, self.workload.name, container


def list_live_workloads(cluster: ClusterClient, target: Target) -> list[LiveWorkload]:
    """Return the workloads that match the target's selector, ordered by name.

    A kind that is not installed is skipped, as is one that Gatehouse may not list and the target does
    not bind.
    """
    required = get_required_labels(target)
    needed = {WorkloadKind.DEPLOYMENT, *(kind for kind, _ in target.get_bound_workloads())}
    found: list[LiveWorkload] = []
    for kind in WorkloadKind:
        try:
            objects, _ = cluster.list_objects(kind.value, target.namespace, lambda live: live)
        except WorkloadMissing:
            continue
        except ClusterAccessDenied:
            if kind in needed:
                raise
            continue
        for live in objects:
            if has_labels(required, live) and "deletionTimestamp" not in live["metadata"]:
                workload = Workload(target.namespace, live["metadata"]["name"], kind)
                found.append(LiveWorkload(workload, live, _read_images(cluster, workload, live)))
    templates = {get_referenced_deployment(dict(live.body)) for live in found}
    return sorted(
        (
            live
            for live in found  # a Rollout stands for the Deployment that holds its template
            if live.workload.kind != WorkloadKind.DEPLOYMENT or live.workload.name not in templates
        ),
        key=lambda live: live.workload,
    )


def require_in_scope(cluster: ClusterClient, target: Target, workloads: Iterable[Workload]) -> None:
    """Require that a target with a selector changes only existing workloads that match it.

    Raises:
        PermanentError: a workload is missing or may be another project's. The message does not say which.
    """
    if not get_required_labels(target):
        return
    covered = {live.workload for live in list_live_workloads(cluster, target)}
    if outside := sorted(set(workloads) - covered):
        raise PermanentError(
            f"No {outside[0]} matches the target's label selector. Create the workload with the labels "
            f"{SELECTOR_FIELD.of(target)}, or remove its binding."
        )


def _read_images(
    cluster: ClusterClient, workload: Workload, live: dict[str, Any]
) -> Mapping[str, str]:
    if workload.kind == WorkloadKind.INFERENCE_SERVICE:
        return {}
    pod = get_pod_template(workload.kind, live).get("spec")
    if not pod:  # a Rollout that refers to another workload's template
        return cluster.current(workload).images
    containers = [*(pod.get("initContainers") or []), *(pod.get("containers") or [])]
    return {container["name"]: container.get("image") or "" for container in containers}


def can_bind(workload: str) -> bool:
    """Return whether a binding can store the name. Kubernetes allows up to 253 characters."""
    return re.match(DNS_NAME.regex, workload) is not None


def get_repository(reference: str) -> str:
    """Return an image reference without its scheme, tag and digest, as it is written."""
    path, slash, last = reference.rpartition("://")[2].partition("@")[0].rpartition("/")
    return f"{path}{slash}{last.partition(':')[0]}"


def get_full_repository(reference: str) -> str:
    """Return the repository with Docker Hub's defaults, so that two spellings compare equal.

    See ``splitDockerDomain`` in github.com/distribution/reference.
    """
    repository = get_repository(reference)
    host, slash, path = repository.partition("/")
    if not slash or not ("." in host or ":" in host or host == "localhost"):
        host, path = "docker.io", repository
    if host in {"docker.io", "index.docker.io"}:
        return f"docker.io/{path if '/' in path else f'library/{path}'}"
    return repository


def get_pinned_digest(reference: str) -> str:
    """Return the digest in an image reference. Empty for a tag."""
    return reference.partition("@")[2]


@contextmanager
def translate_read_errors() -> Iterator[None]:
    """Raise the executor errors for the errors of a cluster client."""
    try:
        yield
    except ClusterUnavailable as error:
        raise TransientError(error.message) from error
    except ClusterRejected as error:
        raise PermanentError(error.message) from error
