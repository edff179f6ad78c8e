"""Notification: a change request is approved."""

from typing import Final

from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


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
        reasons = [str(reason) for reason in request.held_by]
        return " ".join(
            [
                "All approval rules are met.",
                *(reasons or ["Deployment starts as soon as it is cleared."]),
            ]
        )


KIND: Final = RequestApprovedNotification()
