"""Request a connection test for a deployment target."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from deployments.audit_events import DeploymentEvent
from deployments.errors import InvalidTarget
from deployments.executors.registry import get_executor
from deployments.models import Target
from deployments.targets.connection_test import queue_connection_test


@transaction.atomic(durable=True)
def request_connection_test(environment: Environment, *, prepare: bool = False, by: User) -> None:
    """Queue a connection test. An audit event is recorded only with ``prepare``.

    Args:
        prepare: create the namespace if it is missing and the cluster allows it.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidTarget: the environment has no target.
    """
    environment = lock_row(environment)
    require_permission(Permission.MANAGE_PROJECT, by, environment.project)
    target = Target.objects.filter(environment=environment).first()
    if target is None:
        raise InvalidTarget("The environment has no deployment target. Configure one first.")
    queue_connection_test(target, prepare=prepare)
    if prepare:
        description = get_executor(target).in_words(target)
        record(DeploymentEvent.TARGET_PREPARED, subject=target, by=by, what=description)
