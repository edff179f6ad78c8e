"""The one place where a target's cluster becomes something that can be asked."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from django.conf import settings
from django.utils.module_loading import import_string

from audit.webhooks import SecretUnreadable
from catalog.secrets.store import authorize_secret
from deployments.clients.connection import ClusterConnection
from deployments.clients.serving import ServingCluster
from deployments.clients.watching import WatchedCluster
from deployments.executors.port import DefiniteNo
from deployments.models import Target
from deployments.secrets import credentials_ref


class WholeCluster(ServingCluster, WatchedCluster, Protocol):
    """Everything that is asked of a cluster: to run what was approved, and what runs."""


def cluster_of(target: Target) -> WholeCluster:
    """Return the client of the target's cluster, if its project may use the credentials.

    Raises:
        DefiniteNo: it may not, or the target names no cluster.
        ClusterRefused: the credentials are invalid.
    """
    if target.cluster is not None and target.cluster.credentials:
        try:
            authorize_secret(credentials_ref(target.cluster, target.environment.project_id))
        except SecretUnreadable as error:
            raise DefiniteNo(str(error)) from error
    return connect_cluster(target)


def connect_cluster(target: Target) -> WholeCluster:
    """Return the client without a database query. The caller has checked the secret's binding.

    Raises:
        DefiniteNo: the target names no cluster.
        ClusterRefused: its credentials make no sense.
    """
    if target.cluster is None:
        raise DefiniteNo("The target names no cluster. Set the environment's target again.")
    connect: Callable[[ClusterConnection], WholeCluster] = import_string(settings.CLUSTER_CLIENT)
    name = target.cluster.credentials
    credentials = Path(settings.KUBERNETES_CREDENTIALS_DIR) / name if name else None
    connection = ClusterConnection.of(target.cluster.server, credentials)
    # No single call may outlast the time in which the lease must be renewed.
    patience = min(connection.read_seconds, settings.CARRY_OUT_LEASE_SECONDS / 3)
    return connect(replace(connection, read_seconds=patience))
