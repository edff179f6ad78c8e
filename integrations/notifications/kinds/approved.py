"""Notification: a change request is approved."""

from typing import Final

from deployments.models import Target
from integrations.notifications.kind import ChangeRequestNotification, explain_reasons
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from releases.states import APPROVED_STATES


class RequestApprovedNotification(ChangeRequestNotification):
    """Sent when all approval rules are met."""

    name = "approved"
    title = "Change request approved"
    position = 40
    events = (ReleaseEvent.ALL_RULES_MET,)
    is_default = False
    verb = "approved"

    def get_headline(self, request: ChangeRequest) -> str:
        return f"is approved for {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        waits = explain_reasons(get_reasons(request, Effect.WAIT))
        text = f"All approval rules are met. {waits or 'No restriction delays the deployment.'}"
        targets = Target.objects.filter(environment=request.environment_id, executor="pipeline")
        if request.state not in APPROVED_STATES or (target := targets.first()) is None:
            return text
        if target.options.get("trigger"):
            return f"{text} Gatehouse starts the deployment job."
        return f"{text} Your pipeline deploys it. If no run is waiting, start its deployment job."


KIND: Final = RequestApprovedNotification()
