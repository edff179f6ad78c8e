"""Compare the live state of a watched namespace with a release that another tool applies."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.clients.cluster import RunningContainer, Workload, WorkloadMissing
from deployments.executors.kubernetes.clusters import ClusterClient
from deployments.executors.kubernetes.timeouts import get_stability_period, get_start_grace_period
from deployments.executors.live_workloads import (
    ContainerKey,
    LiveWorkload,
    get_full_repository,
    get_pinned_digest,
    list_live_workloads,
)
from deployments.executors.port import PermanentError
from deployments.models import Target, WorkloadBinding


@dataclass(frozen=True)
class Match:
    """A container that has to run an artifact version."""

    live: LiveWorkload
    container: str
    version: ArtifactVersion

    @property
    def key(self) -> ContainerKey:
        return self.live.key(self.container)

    @property
    def image(self) -> str:
        """The reference in the workload's pod template."""
        return self.live.images[self.container]


@dataclass
class Comparison:
    """The result of one comparison.

    Attributes:
        differences: why the namespace does not run the release yet. Empty if it does.
        compared: the artifacts whose digest was confirmed in at least one container.
        models: the models and prompts whose reference was confirmed.
        removed: the bound containers that no longer exist.
    """

    matches: list[Match] = field(default_factory=list)
    differences: list[str] = field(default_factory=list)
    compared: set[str] = field(default_factory=set)
    models: set[str] = field(default_factory=set)
    removed: list[ContainerKey] = field(default_factory=list)
    pods: set[str] = field(default_factory=set)


def compare_live_state(
    cluster: ClusterClient,
    target: Target,
    versions: Sequence[ArtifactVersion],
    *,
    optional: Collection[str] = (),
    heartbeat: Callable[[], None] = lambda: None,
) -> Comparison:
    """Compare the release's images with the containers that are bound to them or use their repository.

    Args:
        optional: the digests of images that no workload has to run.
        heartbeat: called between requests to renew the caller's lease.

    Raises:
        PermanentError: the rollout of an approved image has failed.
    """
    images = [version for version in versions if version.artifact.kind == ArtifactKind.IMAGE]
    workloads = list_live_workloads(cluster, target)
    bound = {
        (binding.workload_kind, binding.workload, binding.container): binding
        for binding in WorkloadBinding.objects.filter(
            target__cluster=target.cluster_id,
            target__namespace=target.namespace,
            target__environment__project=target.environment.project_id,
        ).exclude(target=target)
    } | {
        (binding.workload_kind, binding.workload, binding.container): binding
        for binding in target.bindings.all()
    }
    result = Comparison(matches=list(_match(workloads, images, target, bound)))
    existing = {live.key(container) for live in workloads for container in live.images}
    artifacts = {version.artifact_id for version in images}
    result.removed = [
        key
        for key, binding in bound.items()
        if binding.target_id == target.pk
        and binding.artifact_id in artifacts
        and key not in existing
    ]
    found = {match.version.pk for match in result.matches}
    result.differences = [
        f"No workload uses {version}."
        for version in images
        if version.pk not in found and version.digest not in optional
    ]
    by_workload: dict[Workload, list[Match]] = {}
    for match in result.matches:
        by_workload.setdefault(match.live.workload, []).append(match)
    for workload, matches in by_workload.items():
        heartbeat()
        try:
            result.differences += _compare_workload(cluster, workload, matches, result)
        except WorkloadMissing:
            result.differences.append(f"{workload} was deleted.")
    return result


def _match(
    workloads: Sequence[LiveWorkload],
    images: Sequence[ArtifactVersion],
    target: Target,
    bound: Mapping[ContainerKey, WorkloadBinding],
) -> Iterator[Match]:
    """Match by binding, then by reference. An artifact without a live binding also matches by repository."""
    by_artifact = {version.artifact_id: version for version in images}
    containers = [(live, name) for live in workloads for name in live.images]
    placed: set[int] = set()
    for live, name in containers:
        binding = bound.get(live.key(name))
        if binding and binding.target_id == target.pk and binding.artifact_id in by_artifact:
            placed.add(binding.artifact_id)
            yield Match(live, name, by_artifact[binding.artifact_id])
    for live, name in containers:
        if live.key(name) in bound:
            continue
        image = live.images[name]
        candidates = [version for version in images if refers_to(image, version)] or [
            version
            for version in images
            if version.artifact_id not in placed
            and version.uri
            and get_full_repository(version.uri) == get_full_repository(image)
        ]
        if candidates:
            yield Match(live, name, candidates[0])


def refers_to(image: str, version: ArtifactVersion) -> bool:
    """Return whether a reference names the version, by digest or by the tag that it was registered with."""
    if digest := get_pinned_digest(image):
        return digest in version.digests
    registered = version.uri.rpartition("://")[2].partition("@")[0]
    return get_full_repository(image) == get_full_repository(registered) and _get_tag(image) in {
        _get_tag(registered) or version.version,
        version.version,
    }


def _get_tag(reference: str) -> str:
    return reference.rpartition("/")[2].partition(":")[2]


def _compare_workload(
    cluster: ClusterClient, workload: Workload, matches: Sequence[Match], result: Comparison
) -> list[str]:
    outdated = [
        match
        for match in matches
        if get_pinned_digest(match.image) not in {"", *match.version.digests}
    ]
    if outdated:
        return [_describe_template(match) for match in outdated]
    status = cluster.rollout(
        workload, patience=get_start_grace_period(), steady=get_stability_period()
    )
    # The failure of an earlier version is what this release may be about to fix.
    if status.failed and all(refers_to(match.image, match.version) for match in matches):
        raise PermanentError(f"{workload}: {status.reason}")
    if not status.done:
        return [f"{workload}: {status.reason}"]
    running = [
        container
        for container in cluster.running_digests(workload).containers
        if not container.terminating
    ]
    return [
        difference
        for match in matches
        if (difference := _compare_container(match, running, result))
    ]


def _compare_container(
    match: Match, running: Sequence[RunningContainer], result: Comparison
) -> str:
    # A Job that started before a CronJob changed keeps its image until it ends.
    containers = [
        container
        for container in running
        if container.container == match.container
        and (match.key[0] != "CronJob" or container.image == match.image)
    ]
    for container in containers:
        if not any(container.runs_digest(digest) for digest in match.version.digests):
            return (
                f"Container {container.container} of pod {container.pod} runs "
                f"{container.digest or 'an unreported digest'}, but {match.version.digest} was approved."
            )
    if containers or get_pinned_digest(match.image):
        result.compared.add(match.version.artifact.name)
        result.pods.update(container.pod for container in containers)
        return ""
    return "" if refers_to(match.image, match.version) else _describe_template(match)


def _describe_template(match: Match) -> str:
    return (
        f"Container {match.container} of {match.live.workload} is set to {match.image}, but "
        f"{match.version.digest} was approved."
    )
