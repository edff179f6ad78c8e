"""Notification: a deployed change needs manual verification."""

from collections.abc import Collection
from typing import Final

from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import ChangeRequestNotification, get_deployer_ids
from integrations.notifications.message import EventContext
from releases.models import ChangeRequest
from releases.states import ChangeRequestState


class VerificationNeededNotification(ChangeRequestNotification):
    """Urgent, because the deployment fails unless it is verified in time."""

    name = "word_asked"
    title = "Manual verification needed"
    position = 12
    events = (DeploymentEvent.VERIFICATION_REQUESTED,)
    is_urgent = True
    needs_action = True
    verb = "wordasked"
    action = "Verify deployment"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return get_deployer_ids(context)

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant while the deployment is being verified."""
        return bool(context.request and context.request.state == ChangeRequestState.VERIFYING)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"needs manual verification in {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        check, until = context.data.get("check"), context.data.get("until")
        return f"{check}. The deployment fails unless it is verified by {until}."


KIND: Final = VerificationNeededNotification()
