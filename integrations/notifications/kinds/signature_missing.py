"""Notification: a change request needs approval."""

from collections.abc import Collection
from datetime import timedelta
from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.rows import held_up_by
from releases.states import ChangeRequestState


class SignatureMissing(AboutRequest):
    """Sent once per user and change request, with one reminder a day later."""

    name = "signature_missing"
    title = "Approval needed"
    position = 10
    events = (ReleaseEvent.AWAITING_APPROVAL, ReleaseEvent.APPROVERS_ADDED)
    verb = "signaturemissing"
    action = "Review change request"

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the eligible approvers."""
        return set(context.request.waiting_for) if context.request else set()

    def once(self, context: Occasion) -> str:
        """Deduplicate per change request, so that new evidence does not notify approvers again."""
        return context.subject

    def reminds_after(self) -> timedelta:
        return timedelta(days=1)

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Relevant while the request awaits this user's approval."""
        request = context.request
        if request is None or request.state != ChangeRequestState.AWAITING_APPROVAL:
            return False
        return user_id is None or user_id in request.waiting_for

    def headline(self, request: ChangeRequest) -> str:
        return f"needs approval for {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        """List the approver groups that are still needed."""
        blockers = held_up_by(request) or "Waiting for approval."
        return f"{blockers} Review the changes, then approve or reject the request in Gatehouse."


KIND: Final = SignatureMissing()
