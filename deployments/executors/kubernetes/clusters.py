"""Create the client for a target's cluster."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from django.conf import settings
from django.utils.module_loading import import_string

from catalog.secrets.store import authorize_secret
from common.http.webhook_signing import SecretUnreadable
from deployments.clients.connection import ClusterConnection
from deployments.clients.serving import ServingCluster
from deployments.clients.watching import WatchableCluster
from deployments.executors.port import PermanentError
from deployments.executors.secrets import get_credentials_secret_ref
from deployments.models import Target


class ClusterClient(ServingCluster, WatchableCluster, Protocol):
    """A cluster client that can both deploy and watch."""


def get_cluster_client(target: Target) -> ClusterClient:
    """Return the client for the target's cluster, after checking that the project may use its credentials.

    Raises:
        PermanentError: the project may not use them, or the target has no cluster.
        ClusterRejected: the credentials are invalid.
        ClusterUnavailable: a credential plugin failed.
    """
    if target.cluster is not None and target.cluster.credentials:
        try:
            authorize_secret(
                get_credentials_secret_ref(target.cluster, target.environment.project_id)
            )
        except SecretUnreadable as error:
            raise PermanentError(str(error)) from error
    return connect_cluster(target)


def connect_cluster(target: Target) -> ClusterClient:
    """Return the client without a database query. The caller has checked the secret's binding.

    Raises:
        PermanentError: the target has no cluster.
        ClusterRejected: the credentials are invalid.
        ClusterUnavailable: a credential plugin failed.
    """
    if target.cluster is None:
        raise PermanentError(
            "The deployment target has no cluster. Edit the target and select one."
        )
    connect: Callable[[ClusterConnection], ClusterClient] = import_string(settings.CLUSTER_CLIENT)
    name = target.cluster.credentials
    credentials = Path(settings.KUBERNETES_CREDENTIALS_DIR) / name if name else None
    connection = ClusterConnection.from_credentials(target.cluster.server, credentials)
    # No single call may outlast the time in which the lease must be renewed.
    timeout = min(connection.read_seconds, settings.CARRY_OUT_LEASE_SECONDS / 3)
    return connect(replace(connection, read_seconds=timeout))
