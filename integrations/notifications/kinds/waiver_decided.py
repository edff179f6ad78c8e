"""Notification: a waiver request is granted or declined."""

from collections.abc import Collection
from typing import Final

from catalog.models import UserKind
from integrations.notifications.kind import ChangeRequestNotification, get_requester_ids
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, WaiverRequest


class WaiverDecidedNotification(ChangeRequestNotification):
    """Sent to the user who requested the waiver."""

    name = "waiver_decided"
    title = "Waiver request granted or declined"
    position = 33
    events = (ReleaseEvent.WAIVER_REQUEST_GRANTED, ReleaseEvent.WAIVER_REQUEST_DECLINED)
    skips_actor = True
    verb = "waiverdecided"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the user who asked or, if a pipeline asked, the people behind the change."""
        requests = WaiverRequest.objects.filter(
            pk=context.data.get("waiver_request", 0), requested_by__kind=UserKind.PERSON
        )
        people = set(requests.values_list("requested_by", flat=True))
        return people or (get_requester_ids(context.request) if context.request else ())

    def get_headline(self, request: ChangeRequest) -> str:
        return "has a decision on its waiver request"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        reviewer, gate = context.personal_data.get("actor", "A user"), context.data.get("gate")
        if context.event.type == ReleaseEvent.WAIVER_REQUEST_GRANTED:
            return f"{reviewer} waived the gate {gate}."
        return f"{reviewer} declined to waive the gate {gate}: {context.personal_data.get('comment', '')}"


KIND: Final = WaiverDecidedNotification()
