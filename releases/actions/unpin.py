"""Unpin an environment that was pinned by a rollback."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission, has_permission, require_permission
from common.governance import Exemption, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.changes.responders import describe_who_can_unpin
from releases.models import Pin
from releases.protection.lifted_blocks import record_lifted_restriction

MAX_REASON_LENGTH = 2000


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def unpin_environment(environment: Environment, *, reason: str, by: User) -> Pin:
    """End the pin. Waiting change requests start once nothing else blocks them.

    Raises:
        NotPermitted: without ``handle_incidents``.
        InvalidState: the environment is not pinned.
        InvalidInput: the reason is missing.
    """
    environment = lock_row(environment)
    try:
        require_permission(Permission.HANDLE_INCIDENTS, by, environment)
    except NotPermitted as error:
        if not has_permission(by, Permission.VIEW_PROJECT, environment.project):
            raise
        advice = describe_who_can_unpin(environment)
        message = f"You do not have permission to unpin {environment}. {advice}"
        raise NotPermitted(message, extra=error.extra) from None
    pinned = Pin.objects.active().filter(environment=environment).first()
    if pinned is None:
        raise InvalidState(f"{environment} is not pinned.")
    reason = check_text("reason", reason, max_length=MAX_REASON_LENGTH).strip()
    if not reason:
        raise InvalidInput.for_field("reason", "Enter a reason for unpinning the environment.")
    pinned.ended_at, pinned.ended_by = timezone.now(), by
    pinned.save(update_fields=["ended_at", "ended_by"])
    record(ReleaseEvent.UNPINNED, subject=environment, by=by, private={"reason": reason})
    record_lifted_restriction(environment, f"unpinned {environment.name}", by=by)
    mark_for_evaluation(Q(environment=environment.pk))
    return pinned
