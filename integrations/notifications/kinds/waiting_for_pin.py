"""Notification: an approved change waits until someone unpins its environment."""

from collections.abc import Collection
from typing import Final

from catalog.permissions import Permission
from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    get_holder_ids,
)
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Effect, Reason, Wait
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState


class WaitingForPinNotification(ChangeRequestNotification):
    """Sent once for each request, to those who can unpin."""

    name = "waiting_for_pin"
    title = "Approved change waits for a pin"
    position = 41
    events = (ReleaseEvent.SCHEDULED,)
    needs_action = True
    verb = "waitingforpin"

    def applies_to(self, context: EventContext) -> bool:
        return context.request is not None and bool(_get_pin(context.request))

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        return self.applies_to(context)

    def get_dedup_key(self, context: EventContext) -> str:
        return context.subject

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return get_holder_ids(Permission.HANDLE_INCIDENTS, context)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"is approved, but {request.environment.name} is pinned"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        return explain_reasons(_get_pin(request))


def _get_pin(request: ChangeRequest) -> list[Reason]:
    if request.state != ChangeRequestState.SCHEDULED:
        return []
    return [row for row in get_reasons(request, Effect.WAIT) if row.code == Wait.PINNED]


KIND: Final = WaitingForPinNotification()
