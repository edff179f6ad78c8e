"""The connection test for a Kubernetes target: cluster, namespace, permissions and workloads."""

from http import HTTPStatus

from deployments.clients.cluster import ClusterRejected
from deployments.clients.serving import ServingCluster
from deployments.executors.port import FoundWorkload, PermanentError, Tested


def run_connection_test(cluster: ServingCluster, namespace: str, *, prepare: bool) -> Tested:
    """Run the connection test. Its only side effect is creating a missing namespace if ``prepare`` is set.

    Raises:
        PermanentError, ClusterRejected: the namespace or a permission is missing.
        ClusterUnavailable: the cluster did not respond.
    """
    check = cluster.check(namespace)
    is_new = False
    try:
        cluster.require_namespace(namespace)
    except ClusterRejected:
        if not prepare:
            raise
        is_new = _create_namespace(cluster, namespace)
    if check.may_apply is False:
        raise PermanentError(
            f"Gatehouse is not allowed to update Deployments in {namespace}. Grant its Kubernetes "
            "service account the permissions listed in the documentation."
        )
    cluster.require_read_access(namespace)
    workloads = [
        FoundWorkload(state.workload.kind.value, state.workload.name, container, image)
        for state in cluster.list_workloads(namespace)
        for container, image in state.images.items()
    ]
    namespace_status = "was created" if is_new else "exists"
    return Tested(
        f"Connected to Kubernetes {check.version}. Namespace {namespace} {namespace_status}.",
        workloads,
    )


def _create_namespace(cluster: ServingCluster, namespace: str) -> bool:
    """Create the namespace. Return False if a concurrent request created it first."""
    try:
        cluster.create_namespace(namespace)
    except ClusterRejected as error:
        if error.status != HTTPStatus.CONFLICT:
            raise
        return False
    return True
