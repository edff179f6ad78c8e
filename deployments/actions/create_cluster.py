"""Register a Kubernetes cluster for use by deployment targets."""

from collections.abc import Sequence
from typing import Any

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import InvalidInput
from catalog.models import Project, User
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.models import Cluster
from deployments.targets.cluster_access import bind_credentials
from deployments.targets.clusters import check_server, require_cluster_administrator


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_cluster(
    name: str,
    *,
    server: str = "",
    credentials: str = "",
    shared_namespaces: Sequence[str] = (),
    projects: Sequence[Project] | None = None,
    by: User,
) -> Cluster:
    """Add a cluster.

    Args:
        server: the API server URL. If empty, the URL from the credentials is used.
        credentials: the name of a file mounted in KUBERNETES_CREDENTIALS_DIR.
        shared_namespaces: the namespaces that several projects may use.
        projects: those that may use the credentials file. None allows all projects.

    Raises:
        NotPermitted: the user is not an administrator.
        InvalidInput: a field is invalid.
        AlreadyExists: the name is taken.
    """
    require_cluster_administrator(by, "add")
    check_server(server)
    cluster = Cluster(
        name=name,
        server=server,
        credentials=credentials,
        shared_namespaces=sorted(set(shared_namespaces)),
    )
    check_fields(cluster, "name", "server", "credentials", "shared_namespaces")
    with reject_duplicates("name", f"A cluster named {name!r} already exists."):
        cluster.save(force_insert=True)
    if credentials:
        bind_credentials(cluster, projects, by=by)
    elif projects:
        raise InvalidInput.for_field(
            "credentials", "Only a cluster with a credentials file can be restricted to projects."
        )
    shared: dict[str, Any] = (
        {"shared_namespaces": cluster.shared_namespaces} if shared_namespaces else {}
    )
    record(DeploymentEvent.CLUSTER_CREATED, subject=cluster, by=by, server=cluster.server, **shared)
    return cluster
