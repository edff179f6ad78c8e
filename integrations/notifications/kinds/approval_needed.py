"""Notification: a change request needs approval."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final
from zlib import crc32

from integrations.notifications.kind import ChangeRequestNotification, explain_reasons
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.changes.list_rows import summarize_blockers
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Effect
from releases.reasons.explanation import select_stops
from releases.reasons.stored import awaits_review, get_reasons, get_unaccepted_risk, render_notices


class ApprovalNeededNotification(ChangeRequestNotification):
    """Sent once per user and change request, with one reminder a day later."""

    name = "signature_missing"
    title = "Approval needed"
    position = 10
    events = (
        ReleaseEvent.AWAITING_APPROVAL,
        ReleaseEvent.APPROVERS_ADDED,
        ReleaseEvent.RISKS_UNACCEPTED,
    )
    needs_action = True
    shows_risks = True
    verb = "signaturemissing"
    action = "Review change request"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the eligible approvers."""
        return set(context.request.waiting_for) if context.request else set()

    def get_dedup_key(self, context: EventContext) -> str:
        """New evidence does not notify approvers again, unless the request waits for its risks."""
        reason = get_unaccepted_risk(context.request) if context.request else None
        if reason is None:
            return context.subject
        return f"{context.subject}/{crc32(''.join(reason.params['finding_ids']).encode()):08x}"

    def get_reminder_times(self, context: EventContext, first_at: datetime) -> list[datetime]:
        return [first_at + timedelta(days=1)]

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant while the request awaits this user's approval."""
        request = context.request
        if request is None or not awaits_review(request):
            return False
        return user_id is None or user_id in request.waiting_for

    def get_headline(self, request: ChangeRequest) -> str:
        if get_unaccepted_risk(request):
            return f"has a new serious risk for {request.environment.name}"
        return f"needs approval for {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """List the unmet rules, and why the change is not exempt from them."""
        reasons = get_reasons(request, Effect.APPROVAL)
        causes = list(render_notices(reasons))
        if request.kind == ChangeKind.ROLLBACK:
            causes.insert(0, f"This rolls {request.environment.name} back to {request.release}.")
        stops = explain_reasons(select_stops(request.state, get_reasons(request)))
        return " ".join([*causes, stops or summarize_blockers(request) or "Waiting for approval."])


KIND: Final = ApprovalNeededNotification()
