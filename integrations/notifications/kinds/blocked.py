"""Notification: a gate blocks a change request."""

from datetime import datetime, timedelta
from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.states import ChangeRequestState

PATIENCE: Final = timedelta(minutes=1)
"""Pipelines often submit the request before they upload its reports."""
_NAMED: Final = 3


class Blocked(AboutRequest):
    """Sent at most once a day, because each new report can block the request again."""

    name = "blocked"
    title = "Change request blocked"
    position = 30
    events = (ReleaseEvent.BLOCKED,)
    verb = "blocked"
    action = "View failed checks"

    def due_at(self, context: Occasion) -> datetime:
        """Delay the message, because the gates may pass shortly."""
        return context.event.recorded_at + PATIENCE

    def once(self, context: Occasion) -> str:
        """Deduplicate per change request and day."""
        return f"{context.subject} {context.event.recorded_at:%Y-%m-%d}"

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Relevant while the request is blocked."""
        return context.request is not None and context.request.state == ChangeRequestState.BLOCKED

    def headline(self, request: ChangeRequest) -> str:
        return f"is blocked for {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        first, others = request.blocking[:_NAMED], request.blocking[_NAMED:]
        more = [f"And {len(others)} more."] if others else []
        return " ".join([*first, *more]) or "One or more gates failed."


KIND: Final = Blocked()
