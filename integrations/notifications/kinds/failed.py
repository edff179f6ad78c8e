"""Notification: a deployment failed or was rolled back."""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from catalog.permissions import Permission
from deployments.models import Stop
from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    fall_back_to_deployers,
    get_holder_ids,
)
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url
from releases.audit_events import ReleaseEvent
from releases.history.rollback_links import get_failure_rollback_url, should_offer_rollback
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Notice
from releases.states import ChangeRequestState

_OUTCOME_MESSAGES: Final[dict[str, str]] = {
    ReleaseEvent.FAILED: "The deployment failed.",
    ReleaseEvent.ERRORED: (
        "The deployment ended without a result, so the live state is unknown. Check the "
        "environment."
    ),
    ReleaseEvent.ABORTED: "A freeze stopped the deployment.",
    ReleaseEvent.ROLLED_BACK: "The deployment was rolled back.",
}
_FAILURES: Final = (ReleaseEvent.FAILED, ReleaseEvent.ERRORED)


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
        """Also notify those who can act on a failure, and the approvers of a pipeline's request."""
        recipients, request = set(super().get_recipient_ids(context)), context.request
        if context.event.type in _FAILURES:
            recipients |= get_holder_ids(Permission.HANDLE_INCIDENTS, context)
        if request and not request.requested_by.is_person:
            recipients |= {row.person_id for row in request.approvals.all() if not row.voided_at}
            return fall_back_to_deployers(recipients, context)
        return recipients

    def get_headline(self, request: ChangeRequest) -> str:
        if request.state == ChangeRequestState.FAILED and _find_stop(request):
            return f"on {request.environment.name}: stopped"
        return f"on {request.environment.name}: {request.get_state_display().lower()}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Describe the outcome and the recorded reason."""
        reason = context.personal_data.get("why") or context.data.get("why", "")
        text = f"{_OUTCOME_MESSAGES[context.event.type]} {reason}".strip()
        if context.event.type == ReleaseEvent.ROLLED_BACK:
            return _describe_rollback(request, context.data["by_request"])
        if context.event.type not in _FAILURES:
            return text
        if context.event.type == ReleaseEvent.FAILED and (stop := _find_stop(request)):
            text = f"{reason} {stop.stopped_by.display_name} gave this reason: “{stop.reason}”"
        if request.kind == ChangeKind.ROLLBACK:
            version = request.release.version
            return f"{text} The rollback did not complete. To reach {version}, roll back again."
        if should_offer_rollback(request):
            return f"{text} {_advise_rollback(request)}"
        return explain_reasons([Notice.DEPLOYMENT_FAILED("{problem}", problem=text)])

    def compose(self, context: EventContext, message_id: str) -> Message:
        """Link to the rollback dialog while that is the next step. Webhooks keep the request's URL."""
        message, request = super().compose(context, message_id), context.request
        if request is None or not should_offer_rollback(request):
            return message
        return replace(
            message,
            url=build_absolute_url(get_failure_rollback_url(request)),
            action="Roll back",
            facts=(*message.facts, ("Deployment", message.url)),
            payload={**message.payload, "url": message.url},
        )


def _find_stop(request: ChangeRequest) -> Stop | None:
    return Stop.objects.filter(deployment__change_request=request).first()


def _describe_rollback(request: ChangeRequest, label: str) -> str:
    """Say who rolled the request back, to which release and why."""
    rollback = ChangeRequest.objects.get(pk=label.removeprefix("CR-"))
    return (
        f"{rollback.requested_by.display_name} rolled {request.environment.name} back to "
        f"{rollback.release.version} in {label}: “{rollback.reason}” To deploy this change again, "
        "fix the cause and submit a new release."
    )


def _advise_rollback(failed: ChangeRequest) -> str:
    rollbacks = failed.environment.change_requests.open().filter(undoes=failed)
    if rollback := rollbacks.first():
        return f"{rollback.label} already requests the rollback."
    return "Roll back to restore the last good state."


KIND: Final = DeploymentFailedNotification()
