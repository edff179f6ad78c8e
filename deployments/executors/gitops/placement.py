"""Check that the reconciler deploys to the cluster and namespace in which a deployment is verified.

Argo CD and Flux have their own names and addresses for clusters, so only evident differences count.
"""

from typing import Final

from common.http.addresses import normalize_url
from deployments.executors.destinations import identify_cluster
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.reconcilers import SyncState
from deployments.executors.gitops.sources import describe_reconciler
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.live_workloads import list_live_workloads, translate_read_errors
from deployments.executors.ownership import find_owner
from deployments.executors.port import PermanentError
from deployments.models import Cluster

_DELEGATING_KINDS: Final = {"Application", "ApplicationSet", "HelmRelease", "Kustomization"}
"""A reconciler that applies one of these can deploy anywhere through it."""


def check_placement(config: Config, state: SyncState) -> None:
    """Raise ``PermanentError`` if the reconciler evidently deploys elsewhere."""
    if any(resource.kind in _DELEGATING_KINDS for resource in state.resources):
        return
    target = config.target
    if _is_other_cluster(config, state):
        problem = f"deploys to another cluster than {target.cluster}"
    elif _is_other_namespace(config, state):
        problem = f"deploys nothing to namespace {target.namespace}"
    elif _has_other_application(config, state):
        problem = f"does not manage the workloads in cluster {target.cluster}"
    else:
        return
    raise PermanentError(
        f"{describe_reconciler(config)} {problem}, so a deployment cannot be verified there. Correct "
        "the target's reconciler, cluster or namespace."
    )


def deploys_to_target(config: Config, state: SyncState) -> bool:
    """Return whether the reconciler is known to deploy to the watched cluster and namespace."""
    if state.namespace != config.target.namespace:
        return False
    return bool(_identify_destination(config, state) & _identify(config.target.cluster))


def _identify(cluster: Cluster | None) -> set[str]:
    return identify_cluster(cluster) if cluster else set()


def _identify_destination(config: Config, state: SyncState) -> set[str]:
    if state.is_local:
        return _identify(config.reconciler_cluster)
    return {normalize_url(state.server)} if state.server else set()


def _is_other_cluster(config: Config, state: SyncState) -> bool:
    """An address that no registered cluster has may be another route to the watched one."""
    destination = _identify_destination(config, state)
    if destination & _identify(config.target.cluster):
        return False
    return any(destination & identify_cluster(cluster) for cluster in Cluster.objects.all())


def _is_other_namespace(config: Config, state: SyncState) -> bool:
    """Manifests can name their own namespace, so the reconciler's default is not enough."""
    namespaces = {resource.namespace for resource in state.resources}
    return bool(namespaces) and config.target.namespace not in {state.namespace, *namespaces}


def _has_other_application(config: Config, state: SyncState) -> bool:
    """A central Argo CD often has one Application for each cluster, with equal names inside."""
    if config.reconciler != "argocd" or config.target.reconciler_cluster is None:
        return False
    with translate_read_errors():
        workloads = list_live_workloads(get_cluster_client(config.target), config.target)
    applications = set()
    for live in workloads:
        metadata = live.body["metadata"]
        identity = (live.workload.kind, config.target.namespace, metadata["name"])
        owner = find_owner(metadata)
        if identity in state.resources and owner and owner.tool == "Argo CD" and owner.object_name:
            applications.add(owner.object_name)
    return bool(applications) and applications.isdisjoint(config.application_names)
