"""Notification: an emergency change is submitted."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import AboutRequest, operators_of
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeKind, ChangeRequest


class Emergency(AboutRequest):
    """Mandatory, so that an emergency change cannot go unnoticed."""

    name = "emergency"
    title = "Emergency change submitted"
    position = 90
    events = (ReleaseEvent.SUBMITTED,)
    is_mandatory = True
    is_urgent = True
    tells_of_an_act = True
    verb = "emergency"

    def tells_of(self, context: Occasion) -> bool:
        """Apply to emergency changes only."""
        return context.request is not None and context.request.kind == ChangeKind.EMERGENCY

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the environment's deployers and the eligible approvers."""
        approver_ids = context.request.waiting_for if context.request else ()
        return {*operators_of(context), *approver_ids}

    def headline(self, request: ChangeRequest) -> str:
        return f"EMERGENCY change to {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        return (
            "This change uses the expedited emergency process and is reviewed afterward. Check "
            "that it is expected."
        )


KIND: Final = Emergency()
