"""Notification: a deployment failed or was rolled back."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    fall_back_to_deployers,
)
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Notice

_OUTCOME_MESSAGES: Final[dict[str, str]] = {
    ReleaseEvent.FAILED: "The deployment failed.",
    ReleaseEvent.ERRORED: (
        "The deployment ended without a result, so the live state is unknown. Check the "
        "environment."
    ),
    ReleaseEvent.ABORTED: "A freeze stopped the deployment.",
    ReleaseEvent.ROLLED_BACK: "The deployment was rolled back.",
}


class DeploymentFailedNotification(ChangeRequestNotification):
    """Covers failures, unknown outcomes, rollbacks and deployments that a freeze stopped."""

    name = "failed"
    title = "Deployment failed or rolled back"
    position = 70
    events = tuple(_OUTCOME_MESSAGES)
    is_urgent = True
    verb = "failed"
    action = "View deployment"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """For a pipeline's request, also notify the approvers. If there is nobody, notify the deployers."""
        recipients, request = set(super().get_recipient_ids(context)), context.request
        if request and not request.requested_by.is_person:
            recipients |= {row.person_id for row in request.approvals.all() if not row.voided_at}
            return fall_back_to_deployers(recipients, context)
        return recipients

    def get_headline(self, request: ChangeRequest) -> str:
        return f"on {request.environment.name}: {request.get_state_display().lower()}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Describe the outcome and the recorded reason."""
        reason = context.personal_data.get("why") or context.data.get("why", "")
        text = f"{_OUTCOME_MESSAGES[context.event.type]} {reason}".strip()
        if context.event.type not in {ReleaseEvent.FAILED, ReleaseEvent.ERRORED}:
            return text
        return explain_reasons([Notice.DEPLOYMENT_FAILED("{problem}", problem=text)])


KIND: Final = DeploymentFailedNotification()
