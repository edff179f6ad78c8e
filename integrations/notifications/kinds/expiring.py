"""Notification: an open change request is about to expire."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

from django.utils import timezone

from integrations.notifications.kind import AboutRequest, whose
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.states import OPEN

BEFORE: Final = timedelta(days=1)


class Expiring(AboutRequest):
    """Sent a day before expiry to the requester and the pending approvers."""

    name = "expiring"
    title = "Change request about to expire"
    position = 80
    events = (ReleaseEvent.SUBMITTED, ReleaseEvent.AWAITING_APPROVAL)
    verb = "expiring"

    def tells_of(self, context: Occasion) -> bool:
        """Skip requests that expire within a day, which would be notified twice at once."""
        request = context.request
        return bool(request and request.expires_at and request.expires_at - BEFORE > timezone.now())

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the requester and the pending approvers."""
        request = context.request
        return whose(request) | set(request.waiting_for) if request else ()

    def due_at(self, context: Occasion) -> datetime | None:
        """Send one day before expiry."""
        request = context.request
        return request.expires_at - BEFORE if request and request.expires_at else None

    def once(self, context: Occasion) -> str:
        """Deduplicate per change request."""
        return context.subject

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Relevant while the request is open and the user can still act on it."""
        request = context.request
        if request is None or request.state not in OPEN:
            return False
        return user_id is None or user_id in whose(request) | set(request.waiting_for)

    def headline(self, request: ChangeRequest) -> str:
        return f"expires on {request.expires_at:%d %B, %H:%M} UTC"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        return "If it is not approved and started by then, it must be submitted again."


KIND: Final = Expiring()
