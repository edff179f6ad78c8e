"""Nothing is put in an environment any more; its name and its history stay."""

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
    """Retire it. What runs there runs on, and is no longer looked at.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: there is no reason.
        WrongMoment: it is retired already, or something is under way there.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    project = locked(environment.project)
    environment = locked(environment)  # whoever asks for a change there locks this row as well
    require(Permission.MANAGE_PROJECT, by, project)
    why = check_reason(reason, ask="Say why it is not used any more.")
    if environment.retired_at is not None:
        raise WrongMoment(f"{environment} is retired already.")
    refuse_under_way([environment])
    if environment.protected:
        require_second_person(
            summary=f"Retire {environment} and stop monitoring it",
            before={"state": "in use"},
            after={"state": "retired", "reason": why},
            permission=Permission.MANAGE_PROJECT,
            project=project,
            environments=[environment],
        )
    environment.retired_at = timezone.now()
    environment.save(update_fields=["retired_at"])
    sync_grants(project)
    record(CatalogEvent.ENVIRONMENT_RETIRED, subject=environment, by=by, private={"reason": why})
    forget_findings([environment], "The environment was retired.")
    return environment
