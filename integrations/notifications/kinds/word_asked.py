"""Notification: a deployed change needs manual verification."""

from collections.abc import Collection
from typing import Final

from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import AboutRequest, operators_of
from integrations.notifications.message import Occasion
from releases.models import ChangeRequest
from releases.states import ChangeRequestState


class WordAsked(AboutRequest):
    """Urgent, because the change is rolled back unless it is verified in time."""

    name = "word_asked"
    title = "Manual verification needed"
    position = 12
    events = (DeploymentEvent.WORD_ASKED,)
    is_urgent = True
    verb = "wordasked"
    action = "Verify deployment"

    def concerns(self, context: Occasion) -> Collection[int]:
        return operators_of(context)

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Relevant while the deployment is being verified."""
        return bool(context.request and context.request.state == ChangeRequestState.VERIFYING)

    def headline(self, request: ChangeRequest) -> str:
        return f"needs manual verification in {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        check, until = context.data.get("check"), context.data.get("until")
        return f"{check}. The deployment is rolled back unless it is verified by {until}."


KIND: Final = WordAsked()
