"""Notification: a deployment failed or was rolled back."""

from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest

_ENDED: Final[dict[str, str]] = {
    ReleaseEvent.FAILED: "The deployment failed. The previous version is still running.",
    ReleaseEvent.ERRORED: (
        "The deployment ended without a result, so the live state is unknown. Check the "
        "environment."
    ),
    ReleaseEvent.ROLLED_BACK: "The deployment was rolled back.",
}


class Failed(AboutRequest):
    """Covers failures, unknown outcomes and rollbacks."""

    name = "failed"
    title = "Deployment failed or rolled back"
    position = 70
    events = tuple(_ENDED)
    is_urgent = True
    verb = "failed"
    action = "View deployment"

    def headline(self, request: ChangeRequest) -> str:
        return f"on {request.environment.name}: {request.get_state_display().lower()}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        """Describe the outcome and the recorded reason."""
        reason = context.words.get("why") or context.data.get("why", "")
        return f"{_ENDED[context.event.type]} {reason}".strip()


KIND: Final = Failed()
