"""Retire an environment: block new deployments, but keep its name and history."""

from django.utils import timezone

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.errors import WrongMoment
from catalog.grants import sync_grants
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from catalog.protection.review import require_second_person, reviewed_action
from catalog.validation import check_reason
from deployments.closing import forget_findings, refuse_under_way


@reviewed_action("retire_environment")
def retire_environment(environment: Environment, *, reason: str, by: User) -> Environment:
    """Retire the environment. Its workloads keep running but are no longer monitored.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: the reason is empty.
        InvalidState: the environment is already retired, or has changes in progress.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    project = locked(environment.project)
    environment = locked(environment)  # submitting a change request locks this row too
    require(Permission.MANAGE_PROJECT, by, project)
    cleaned_reason = check_reason(reason, ask="Enter a reason for retiring the environment.")
    if environment.retired_at is not None:
        raise WrongMoment(f"{environment} is already retired.")
    refuse_under_way([environment])
    if environment.protected:
        require_second_person(
            summary=f"Retire {environment} and stop monitoring it",
            before={"state": "in use"},
            after={"state": "retired", "reason": cleaned_reason},
            permission=Permission.MANAGE_PROJECT,
            project=project,
            environments=[environment],
        )
    environment.retired_at = timezone.now()
    environment.save(update_fields=["retired_at"])
    sync_grants(project)
    record(
        CatalogEvent.ENVIRONMENT_RETIRED,
        subject=environment,
        by=by,
        private={"reason": cleaned_reason},
    )
    forget_findings([environment], "The environment was retired.")
    return environment
