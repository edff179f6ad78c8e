"""What a render needs from outside the repository. Each is read once, for any number of commits."""

from contextlib import suppress
from functools import cache, cached_property
from typing import Any

from catalog.artifacts.charts import fetch_matching_chart
from deployments.clients.object_client import ObjectClient
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.reconcilers import RECONCILERS
from deployments.executors.helm.discovery import Capabilities, read_capabilities
from deployments.executors.helm.release import translate_registry_errors
from deployments.executors.kubernetes.cluster_errors import translate_cluster_errors
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.live_workloads import translate_read_errors
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import Target


class ReconcilerMissing(PermanentError):
    """The cluster has no such object."""


def describe_reconciler(config: Config) -> str:
    return f"{RECONCILERS[config.reconciler].title} {config.reconciler_name}"


def read_reconciler(config: Config, work: Work | None = None) -> dict[str, Any]:
    """Read the target's Application, Kustomization or HelmRelease from the cluster.

    Raises:
        PermanentError: it does not exist or may not be read.
        TransientError: the cluster did not respond.
    """
    reconciler, name = RECONCILERS[config.reconciler], describe_reconciler(config)
    location = Target(environment=config.target.environment, cluster=config.reconciler_cluster)
    with translate_cluster_errors(work):
        client = ObjectClient.from_cluster(get_cluster_client(location))
        live = client.get(reconciler.get_path(config.reconciler_name), about=name)
    if live is None:
        raise ReconcilerMissing(
            f"{name} does not exist in cluster {config.reconciler_cluster}. Check the target's "
            "reconciler and its cluster."
        )
    return live


class Sources:
    """Raises ``PermanentError`` or ``TransientError``."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.fetch_chart = cache(self._fetch_chart)

    @cached_property
    def capabilities(self) -> Capabilities:
        """The version and APIs that Argo CD and Flux give to Helm (argo-cd ``util/helm/cmd.go``)."""
        target = self.config.target
        if target.cluster is None:
            return Capabilities("", {})
        with translate_read_errors():
            cluster = get_cluster_client(target)
            with suppress(PermanentError):  # before Kubernetes 1.27
                return read_capabilities(ObjectClient.from_cluster(cluster))
            return Capabilities(cluster.check(target.namespace).version, {})

    @cached_property
    def reconciler(self) -> dict[str, Any]:
        """The reconciler in its cluster. Empty if the target names none."""
        return read_reconciler(self.config) if self.config.reconciler else {}

    @property
    def application(self) -> dict[str, Any]:
        """The Argo CD Application in the cluster. Empty for other reconcilers."""
        return self.reconciler if self.config.reconciler == "argocd" else {}

    def _fetch_chart(self, source: str, constraint: str) -> tuple[str, bytes]:
        with translate_registry_errors():
            return fetch_matching_chart(self.config.target.environment.project, source, constraint)
