"""Reinstate a retired environment with its roles, deployment target and policy."""

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import InvalidState
from catalog.grants import sync_grants
from catalog.models import Environment, User
from catalog.permissions import Permission, check_not_archived_or_retired, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("reinstate_environment")
def reinstate_environment(environment: Environment, *, by: User) -> Environment:
    """Reinstate the environment.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidState: the environment is not retired, or its project is archived.
        ApprovalRequired: it shares a destination with a protected environment.
    """
    project = lock_row(environment.project)
    environment = lock_row(environment)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    check_not_archived_or_retired(project)
    if environment.retired_at is None:
        raise InvalidState(f"{environment} is not retired.")
    DestinationCheck(project.pk).review(
        summary=f"Reinstate {environment}",
        before={"state": "retired"},
        after={"state": "in use"},
        project=project,
        reconsider=lambda overlap: overlap.environment == environment,
        by=by,
    )
    environment.retired_at = None
    environment.save(update_fields=["retired_at"])
    sync_grants(project)
    record(CatalogEvent.ENVIRONMENT_REINSTATED, subject=environment, by=by)
    return environment
