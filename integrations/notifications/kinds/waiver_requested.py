"""Notification: a user requests a waiver."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.approvals.waiver_reviewers import get_waiver_reviewer_ids
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, WaiverRequest, WaiverRequestState


class WaiverRequestedNotification(ChangeRequestNotification):
    """Sent to the users who can grant the waiver."""

    name = "waiver_requested"
    title = "Waiver requested"
    position = 32
    events = (ReleaseEvent.WAIVER_REQUESTED,)
    skips_actor = True
    needs_action = True
    verb = "waiverrequested"
    action = "Review waiver request"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the users who may waive the gate and are not involved in the change."""
        request = _get_waiver_request(context)
        return get_waiver_reviewer_ids(request) if request else ()

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant until it is decided or the gate no longer blocks."""
        request = _get_waiver_request(context)
        return request is not None and request.status == WaiverRequestState.PENDING

    def get_headline(self, request: ChangeRequest) -> str:
        return "has a waiver request"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        author, gate = context.personal_data.get("actor", "A user"), context.data.get("gate")
        return f"{author} requested a waiver of the gate {gate}: {context.personal_data.get('reason', '')}"


def _get_waiver_request(context: EventContext) -> WaiverRequest | None:
    requests = WaiverRequest.objects.with_gate_status().select_related("change_request")
    return requests.filter(pk=context.data.get("waiver_request", 0)).first()


KIND: Final = WaiverRequestedNotification()
