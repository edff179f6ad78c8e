"""Register a Kubernetes cluster for use by deployment targets."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import NotPermitted
from catalog.models import User
from catalog.models.user import UserKind
from catalog.secrets.binding import bind_secret
from catalog.secrets.reference import find_secret_owner
from deployments.audit_events import DeploymentEvent
from deployments.executors.secrets import get_credentials_secret_ref
from deployments.models import Cluster


@transaction.atomic(durable=True)
def create_cluster(name: str, *, server: str = "", credentials: str = "", by: User) -> Cluster:
    """Add a cluster.

    Args:
        server: the API server URL. If empty, the URL from the credentials is used.
        credentials: the name of a file mounted in KUBERNETES_CREDENTIALS_DIR.

    Raises:
        NotPermitted: the user is not an administrator. Clusters are shared by all projects.
        InvalidInput: a field is invalid.
        AlreadyExists: the name is taken.
    """
    if by.kind != UserKind.SYSTEM and not (by.is_active and by.is_superuser):
        raise NotPermitted(
            "Only administrators can add a cluster, because clusters are shared by all projects."
        )
    cluster = Cluster(name=name, server=server, credentials=credentials)
    check_fields(cluster, "name", "server", "credentials")
    with reject_duplicates("name", f"A cluster named {name!r} already exists."):
        cluster.save(force_insert=True)
    if credentials:
        owner = find_secret_owner(credentials)
        bind_secret(
            get_credentials_secret_ref(cluster, owner.pk if owner else None),
            field="credentials",
            by=by,
        )
    record(DeploymentEvent.CLUSTER_CREATED, subject=cluster, by=by, server=cluster.server)
    return cluster
