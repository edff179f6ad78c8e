"""Reinstate a retired environment with its roles, deployment target and policy."""

from django.db import transaction

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.errors import WrongMoment
from catalog.grants import sync_grants
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, check_in_use, require


@transaction.atomic(durable=True)
def reinstate_environment(environment: Environment, *, by: User) -> Environment:
    """Reinstate the environment.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidState: the environment is not retired, or its project is archived.
    """
    project = locked(environment.project)
    environment = locked(environment)
    require(Permission.MANAGE_PROJECT, by, project)
    check_in_use(project)
    if environment.retired_at is None:
        raise WrongMoment(f"{environment} is not retired.")
    environment.retired_at = None
    environment.save(update_fields=["retired_at"])
    sync_grants(project)
    record(CatalogEvent.ENVIRONMENT_REINSTATED, subject=environment, by=by)
    return environment
