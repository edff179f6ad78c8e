"""Notification: a change request is approved."""

from typing import Final

from integrations.notifications.kind import ChangeRequestNotification, explain_reasons
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import get_reasons


class RequestApprovedNotification(ChangeRequestNotification):
    """Sent when all approval rules are met."""

    name = "approved"
    title = "Change request approved"
    position = 40
    events = (ReleaseEvent.ALL_RULES_MET,)
    verb = "approved"

    def get_headline(self, request: ChangeRequest) -> str:
        return f"is approved for {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        waits = explain_reasons(get_reasons(request, Effect.WAIT))
        return f"All approval rules are met. {waits or 'No restriction delays the deployment.'}"


KIND: Final = RequestApprovedNotification()
