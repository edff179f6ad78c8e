"""Notification: a change request is approved."""

from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class Approved(AboutRequest):
    """Sent when all approval rules are met."""

    name = "approved"
    title = "Change request approved"
    position = 40
    events = (ReleaseEvent.ALL_RULES_MET,)
    verb = "approved"

    def headline(self, request: ChangeRequest) -> str:
        return f"is approved for {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        reasons = [str(reason) for reason in request.held_by]
        return " ".join(
            [
                "All approval rules are met.",
                *(reasons or ["Deployment starts as soon as it is cleared."]),
            ]
        )


KIND: Final = Approved()
