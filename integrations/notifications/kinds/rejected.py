"""Notification: a change request was closed without being deployed."""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    get_requester_ids,
)
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url
from releases.audit_events import ReleaseEvent
from releases.history.rollback_links import get_rollback_url
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Notice

_CLOSE_REASONS: Final[dict[str, str]] = {
    ReleaseEvent.REJECTED: "The change request was rejected.",
    ReleaseEvent.EXPIRED: "The change request expired before it was deployed.",
    ReleaseEvent.START_MISSED: "The change request missed its planned start and expired.",
    ReleaseEvent.WITHDRAWN: "The change request was withdrawn.",
}


class RequestRejectedNotification(ChangeRequestNotification):
    """Covers rejected, expired, withdrawn and superseded requests."""

    name = "rejected"
    title = "Change request rejected, withdrawn, superseded or expired"
    position = 50
    events = (*_CLOSE_REASONS, ReleaseEvent.SUPERSEDED)
    skips_actor = True
    verb = "closed"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the requester and the approvers. Authors need not act on a superseded build."""
        if (request := context.request) is None:
            return ()
        is_routine = (
            context.event.type == ReleaseEvent.SUPERSEDED
            and request.kind == ChangeKind.PROMOTION
            and not request.requested_by.is_person
        )
        approvers = {approval.person_id for approval in request.approvals.all()}
        return approvers if is_routine else approvers | get_requester_ids(request)

    def is_urgent_for(self, context: EventContext) -> bool:
        """The requester of a rollback may still be counting on it."""
        return _get_superseded_rollback(context) is not None

    def is_mandatory_for(self, context: EventContext) -> bool:
        return self.is_urgent_for(context)

    def compose(self, context: EventContext, message_id: str) -> Message:
        message = super().compose(context, message_id)
        rollback = _get_superseded_rollback(context)
        if rollback is None:
            return message
        url = build_absolute_url(get_rollback_url(rollback.environment))
        text = (
            f"{context.data['by_request']} has superseded this rollback, so it will not be deployed. Check "
            f"what {rollback.environment.name} runs now. If the problem remains, roll back again: {url}"
        )
        return replace(message, text=text)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"is {request.get_state_display().lower()}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Give the reason, followed by the comment if there is one."""
        if context.event.type == ReleaseEvent.SUPERSEDED:
            return (
                f"This request was superseded by {context.data['by_request']}, so it will not deploy "
                f"{request.release.version} to {request.environment.name}. Its approvals do not carry over."
            )
        reason = _CLOSE_REASONS[context.event.type]
        text = f"{reason} {context.personal_data.get('comment', '')}".strip()
        if context.event.type != ReleaseEvent.REJECTED:
            return text
        return explain_reasons([Notice.REJECTED("{text}", text=text)])


def _get_superseded_rollback(context: EventContext) -> ChangeRequest | None:
    request = context.request
    is_superseded = context.event.type == ReleaseEvent.SUPERSEDED
    return request if is_superseded and request and request.kind == ChangeKind.ROLLBACK else None


KIND: Final = RequestRejectedNotification()
