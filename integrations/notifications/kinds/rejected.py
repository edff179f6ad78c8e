"""Notification: a change request was closed without being deployed."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import AboutRequest, whose
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest

_BECAUSE: Final[dict[str, str]] = {
    ReleaseEvent.REJECTED: "The change request was rejected.",
    ReleaseEvent.EXPIRED: "The change request expired before it was deployed.",
    ReleaseEvent.WITHDRAWN: "The change request was withdrawn.",
    ReleaseEvent.SUPERSEDED: "A newer change request superseded this one.",
}


class Rejected(AboutRequest):
    """Covers rejected, expired, withdrawn and superseded requests."""

    name = "rejected"
    title = "Change request rejected, withdrawn, superseded or expired"
    position = 50
    events = tuple(_BECAUSE)
    tells_of_an_act = True
    verb = "closed"

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the requester and the approvers."""
        request = context.request
        return (
            whose(request) | {approval.person_id for approval in request.approvals.all()}
            if request
            else ()
        )

    def headline(self, request: ChangeRequest) -> str:
        return f"is {request.get_state_display().lower()}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        """Give the reason, followed by the comment if there is one."""
        reason = _BECAUSE[context.event.type]
        return f"{reason} {context.words.get('comment', '')}".strip()


KIND: Final = Rejected()
