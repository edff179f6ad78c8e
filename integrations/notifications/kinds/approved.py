"""Everybody has signed."""

from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class Approved(AboutRequest):
    """It goes on by itself from here."""

    name = "approved"
    title = "A change request is approved"
    position = 40
    events = (ReleaseEvent.ALL_RULES_MET,)
    verb = "approved"

    def headline(self, request: ChangeRequest) -> str:
        """Say for where."""
        return f"is approved for {request.environment.name}"

    def sentence(self, occasion: Occasion, request: ChangeRequest) -> str:
        """Say when it begins."""
        reasons = [str(reason) for reason in request.held_by]
        return " ".join(
            ["Every approval rule is met.", *(reasons or ["It begins as soon as it may."])]
        )


KIND: Final = Approved()
