"""Compare the models and prompts that live workloads name with a release."""

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress

from catalog.models import ArtifactVersion
from deployments.clients.cluster import ClusterRejected, Workload, WorkloadKind, WorkloadMissing
from deployments.clients.cluster_objects import get_referenced_deployment, parse_workload_state
from deployments.clients.object_client import ObjectClient
from deployments.delivery.mentions import Mention, find_mentions, get_bound_locations
from deployments.delivery.plan import Delivery
from deployments.delivery.references import select_models
from deployments.delivery.settings import CONTAINER_KINDS, Location, read_settings
from deployments.executors.kubernetes.clusters import ClusterClient
from deployments.executors.kubernetes.timeouts import get_stability_period, get_start_grace_period
from deployments.executors.live_comparison import Comparison
from deployments.executors.live_workloads import LiveWorkload, list_live_workloads
from deployments.executors.port import PermanentError
from deployments.models import Target


def find_foreign_workloads(target: Target) -> set[tuple[str, str]]:
    """Return the kind and name of the workloads that only other targets in the namespace bind."""
    others = Target.objects.filter(cluster=target.cluster_id, namespace=target.namespace)
    others = others.exclude(pk=target.pk).prefetch_related("bindings")
    foreign = {key for other in others for key in other.get_bound_workloads()}
    return foreign and foreign - target.get_bound_workloads()


def read_live_settings(
    cluster: ClusterClient, target: Target, workloads: Iterable[LiveWorkload]
) -> dict[Location, str]:
    """Return the settings of the target's workloads, and of their ConfigMaps if those may be read."""
    settings: dict[Location, str] = {}
    config_maps: set[str] = set()
    foreign = find_foreign_workloads(target)
    for live in workloads:
        kind, name, body = live.workload.kind.value, live.workload.name, dict(live.body)
        if kind not in CONTAINER_KINDS or (kind, name) in foreign:
            continue
        state = (
            cluster.current(live.workload)
            if get_referenced_deployment(body)
            else parse_workload_state(live.workload, body)
        )
        settings |= {Location(kind, name, path): text for path, text in state.settings.items()}
        config_maps.update(state.config_maps)
    with suppress(ClusterRejected):
        for name in sorted(config_maps):
            path = f"/api/v1/namespaces/{target.namespace}/configmaps/{name}"
            if found := ObjectClient.from_cluster(cluster).get(path, about=f"ConfigMap {name}"):
                settings |= read_settings([found])
    return settings


def compare_live_models(
    cluster: ClusterClient,
    target: Target,
    versions: Sequence[ArtifactVersion],
    delivery: Delivery,
    result: Comparison,
) -> None:
    """Add to a comparison. A model is verified once the pod templates that name it are rolled out.

    Raises:
        PermanentError: such a rollout has failed.
    """
    models = {
        version.artifact.name: version
        for version in select_models(versions)
        if version.artifact.name not in delivery.skipped
    }
    if not models:
        return
    workloads = list_live_workloads(cluster, target)
    settings = read_live_settings(cluster, target, workloads)
    bound = get_bound_locations(target, _select_watched_locations(delivery, workloads))
    mentions = find_mentions(settings, [row.artifact for row in models.values()], models, bound)
    for name, version in models.items():
        matching = {row.location for row in mentions[name] if row.version == version.version}
        locations = bound.get(name) or sorted(row for row in matching if row.container)
        if not locations:
            if not matching and name not in delivery.uncompared:
                result.differences += _describe_other_versions(mentions[name], version)
            continue
        differences = _compare_locations(cluster, target, version, locations, matching)
        result.differences += differences
        if not differences:
            result.models.add(name)


def _select_watched_locations(
    delivery: Delivery, workloads: Iterable[LiveWorkload]
) -> dict[str, list[Location]]:
    """Manifests can have workloads outside the watched namespace or selector."""
    watched = {(live.workload.kind.value, live.workload.name) for live in workloads}
    return {
        name: [location for location in locations if location[:2] in watched]
        for name, locations in delivery.locations.items()
    }


def _describe_other_versions(mentions: Sequence[Mention], version: ArtifactVersion) -> list[str]:
    if not all(mention.version for mention in mentions):
        return []  # a workload may load it by an alias
    return [f"{mention}, not {version}." for mention in mentions]


def _compare_locations(
    cluster: ClusterClient,
    target: Target,
    version: ArtifactVersion,
    locations: Iterable[Location],
    matching: Collection[Location],
) -> list[str]:
    """Return the locations that do not name the version, and the rollouts that are not complete."""
    differences = []
    workloads = set()
    for location in locations:
        if location in matching:
            workloads.add(location[:2])
        else:
            differences.append(f"{location} does not name {version}.")
    for kind, name in sorted(workloads):
        differences += _check_rollout(cluster, Workload(target.namespace, name, WorkloadKind(kind)))
    return differences


def _check_rollout(cluster: ClusterClient, workload: Workload) -> list[str]:
    try:
        status = cluster.rollout(
            workload, patience=get_start_grace_period(), steady=get_stability_period()
        )
    except WorkloadMissing:
        return [f"{workload} was deleted."]
    if status.failed:
        raise PermanentError(f"{workload}: {status.reason}")
    return [] if status.done else [f"{workload}: {status.reason}"]
