"""Notification: a gate blocks a change request, or a started one lacks approvals."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

from integrations.notifications.kind import (
    ChangeRequestNotification,
    explain_reasons,
    get_deployer_ids,
)
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.reasons import Actor, Effect
from releases.reasons.stored import get_reasons, has_lost_approvals
from releases.states import ChangeRequestState
from releases.workflow.assignees import get_task_key

SEND_DELAY: Final = timedelta(minutes=1)
"""Pipelines often submit the request before they upload its reports."""


class RequestBlockedNotification(ChangeRequestNotification):
    """Sent at most once a day, because each new report can block the request again."""

    name = "blocked"
    title = "Change request blocked"
    position = 30
    events = (ReleaseEvent.BLOCKED, ReleaseEvent.APPROVALS_LOST)
    needs_action = True
    verb = "blocked"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Also tell those who would deploy it, or the owner of an automatically requested model."""
        recipients, request = set(super().get_recipient_ids(context)), context.request
        if request is None:
            return recipients
        if has_lost_approvals(request):
            return recipients | get_deployer_ids(context)
        blockers = get_reasons(request, Effect.BLOCK)
        tasks = [get_task_key(reason) for reason in blockers if reason.who == Actor.MODEL_OWNER]
        return recipients | {int(pk) for pk, task in request.assignees.items() if task in tasks}

    def get_due_at(self, context: EventContext) -> datetime:
        """Delay the message, because the gates may pass shortly."""
        return context.event.recorded_at + SEND_DELAY

    def get_dedup_key(self, context: EventContext) -> str:
        """Deduplicate per change request and day, before and after its start."""
        key = f"{context.subject} {context.event.recorded_at:%Y-%m-%d}"
        return f"{key} started" if context.event.type == ReleaseEvent.APPROVALS_LOST else key

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        request = context.request
        if request is None:
            return False
        return request.state == ChangeRequestState.BLOCKED or has_lost_approvals(request)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"is blocked for {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        if has_lost_approvals(request):
            return f"Do not deploy it. {explain_reasons(get_reasons(request, Effect.WAIT))}"
        return explain_reasons(get_reasons(request, Effect.BLOCK)) or "One or more gates failed."


KIND: Final = RequestBlockedNotification()
