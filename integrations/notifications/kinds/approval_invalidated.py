"""Notification: an approval was invalidated because the approved content changed."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class ApprovalInvalidatedNotification(ChangeRequestNotification):
    """Sent to the affected approvers, who must approve again."""

    name = "signature_voided"
    title = "Approval invalidated"
    position = 20
    events = (ReleaseEvent.APPROVALS_VOIDED,)
    needs_action = True
    shows_risks = True
    verb = "signaturevoided"
    action = "View changes"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the users whose approvals were invalidated."""
        invalidated = context.data.get("approvals")
        approval_ids = set(invalidated) if isinstance(invalidated, list) else set()
        approvals = context.request.approvals.all() if context.request else ()
        return {approval.person_id for approval in approvals if approval.pk in approval_ids}

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Skip personal messages after the request has ended."""
        request = context.request
        return user_id is None or (request is not None and not request.is_final)

    def get_headline(self, request: ChangeRequest) -> str:
        return "changed after it was approved"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        changed = context.data.get("what", "the request")
        advice = (
            "The request has ended." if request.is_final else "Approve again if it is still needed."
        )
        return f"An approval was invalidated because {changed} changed. {advice}"


KIND: Final = ApprovalInvalidatedNotification()
