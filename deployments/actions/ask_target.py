"""Request a connection test for a deployment target."""

from django.db import transaction

from audit.record import record
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from deployments.audit_events import DeploymentEvent
from deployments.errors import TargetRefused
from deployments.executors.registry import executor_of
from deployments.models import Target
from deployments.testing import want_test


@transaction.atomic(durable=True)
def ask_target(environment: Environment, *, prepare: bool = False, by: User) -> None:
    """Queue a connection test. An audit event is recorded only with ``prepare``.

    Args:
        prepare: create the namespace if it is missing and the cluster allows it.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidTarget: the environment has no target.
    """
    environment = locked(environment)
    require(Permission.MANAGE_PROJECT, by, environment.project)
    target = Target.objects.filter(environment=environment).first()
    if target is None:
        raise TargetRefused("The environment has no deployment target. Configure one first.")
    want_test(target, prepare=prepare)
    if prepare:
        description = executor_of(target).in_words(target)
        record(DeploymentEvent.TARGET_PREPARED, subject=target, by=by, what=description)
