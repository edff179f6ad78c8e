"""Change a cluster's address, credentials or shared namespaces."""

from collections.abc import Sequence
from typing import Any, Final

from audit.recording.record import record
from catalog.db.validation import apply_changes, format_field_changes
from catalog.errors import Conflict
from catalog.models import User
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.executors.secrets import get_credentials_secret_ref
from deployments.lifecycle.queue import enqueue_environment_reevaluation
from deployments.models import Cluster, Target
from deployments.status.observation import end_observation
from deployments.targets.change_lock import require_no_deployment_in_progress
from deployments.targets.clusters import (
    carry_over_bindings,
    check_server,
    lock_cluster,
    require_cluster_administrator,
)
from deployments.targets.connection_test import queue_connection_test

_CONNECTION_FIELDS: Final = {"server", "credentials"}


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("update_cluster")
def update_cluster(
    cluster: Cluster,
    *,
    server: str | None = None,
    credentials: str | None = None,
    shared_namespaces: Sequence[str] | None = None,
    by: User,
) -> Cluster:
    """Change the given fields.

    Another server or credentials file can mean another cluster, so either counts as a change of every
    target on it and invalidates their approvals.

    Raises:
        NotPermitted: the user is not an administrator.
        InvalidInput: a field is invalid.
        Conflict: a namespace would stop being shared while several projects use it.
        DeploymentInProgress: the connection would change during a deployment.
        ApprovalRequired: the change affects a protected environment and was saved as a proposal.
    """
    require_cluster_administrator(by, "change")
    cluster, targets = lock_cluster(cluster)
    before, old_secret = _describe(cluster), get_credentials_secret_ref(cluster, None)
    namespaces = None if shared_namespaces is None else sorted(set(shared_namespaces))
    values = {"server": server, "credentials": credentials, "shared_namespaces": namespaces}
    check_server(None if server == cluster.server else server)
    changed = apply_changes(cluster, values)
    if not changed:
        return cluster
    hosted = [target for target in targets if target.cluster_id == cluster.pk]
    _check_unshared(set(before["shared_namespaces"]) - set(cluster.shared_namespaces), hosted)
    is_repointed = not _CONNECTION_FIELDS.isdisjoint(changed)
    if is_repointed:
        for target in targets:
            require_no_deployment_in_progress(target.environment)
        carry_over_bindings(old_secret, cluster, targets, by=by)
    newly_shared = set(cluster.shared_namespaces) - set(before["shared_namespaces"])
    affected = targets if is_repointed else [row for row in hosted if row.namespace in newly_shared]
    protected = [target.environment for target in affected if target.environment.protected]
    destinations = DestinationCheck(*(target.environment.project_id for target in targets))
    cluster.save()
    destinations.review(
        summary=f"Change the cluster {cluster}",
        before=before,
        after=_describe(cluster),
        project=None,
        environments=protected,
        by=by,
    )
    record(DeploymentEvent.CLUSTER_CHANGED, subject=cluster, by=by, what=_summarize(changed))
    for target in targets if is_repointed else ():
        _repoint_target(target, cluster, by)
    return cluster


def _describe(cluster: Cluster) -> dict[str, Any]:
    return {name: getattr(cluster, name) for name in ("server", "credentials", "shared_namespaces")}


def _summarize(changed: dict[str, list[Any]]) -> str:
    return format_field_changes(
        {
            name: [", ".join(value) if isinstance(value, list) else value for value in values]
            for name, values in changed.items()
        }
    )


def _check_unshared(namespaces: set[str], targets: Sequence[Target]) -> None:
    for namespace in sorted(namespaces):
        users = {
            target.environment.project.slug for target in targets if target.namespace == namespace
        }
        if len(users) > 1:
            message = (
                f"The projects {', '.join(sorted(users))} share the namespace {namespace}. Move all "
                "but one to another namespace first."
            )
            raise Conflict(message, fields={"shared_namespaces": [message]})


def _repoint_target(target: Target, cluster: Cluster, by: User) -> None:
    """A new revision changes the approval statement and restarts the watch."""
    target.revision += 1
    target.save(update_fields=["revision"])
    record(
        DeploymentEvent.TARGET_SET,
        subject=target,
        by=by,
        what=f"the connection to the cluster {cluster} changed",
        revision=target.revision,
    )
    end_observation(
        target.environment,
        reason="The cluster's connection was changed after the last observation.",
    )
    if target.environment.retired_at is None:
        queue_connection_test(target)
        enqueue_environment_reevaluation(target.environment_id)
