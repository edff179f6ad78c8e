"""Notification: someone rolls back without the usual approval."""

from collections.abc import Collection
from typing import Final

from catalog.permissions import Permission
from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    get_deployer_ids,
    get_holder_ids,
)
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import get_reasons


class ImmediateRollbackNotification(ChangeRequestNotification):
    """Mandatory, so that a deployment by one person cannot go unnoticed."""

    name = "immediate_rollback"
    title = "Immediate rollback requested"
    position = 91
    events = (ReleaseEvent.ALL_RULES_MET,)
    is_mandatory = True
    is_urgent = True
    shows_risks = True
    verb = "immediaterollback"

    def applies_to(self, context: EventContext) -> bool:
        return context.request is not None and "immediate" in context.data

    def get_dedup_key(self, context: EventContext) -> str:
        return context.subject

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify everyone else who can approve or deploy in the environment."""
        team = get_holder_ids(Permission.APPROVE_CHANGE, context) | get_deployer_ids(context)
        return team - {context.request.requested_by_id} if context.request else team

    def get_headline(self, request: ChangeRequest) -> str:
        status = "cannot start yet" if get_reasons(request, Effect.WAIT) else "goes ahead"
        return f"of {request.environment.name} {status}, and is reviewed afterward"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        text = (
            f"{request.requested_by.display_name} requested an immediate rollback to "
            f"{request.release.version}. Check that it is expected."
        )
        return f"{text} {explain_reasons(get_reasons(request, Effect.WAIT))}".rstrip()


KIND: Final = ImmediateRollbackNotification()
