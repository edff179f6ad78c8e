"""Notification: someone recorded a fix that they made outside Gatehouse."""

from collections.abc import Collection
from datetime import datetime
from typing import Final

from django.utils import timezone

from catalog.permissions import Permission
from deployments.manual_fixes.audit_events import ManualFixEvent
from deployments.manual_fixes.models import ManualFix
from integrations.notifications.kind import NotificationType, get_holder_ids
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line, truncate_text


class ManualFixNotification(NotificationType):
    """Mandatory, because the next deployment replaces the fix. Repeated if its review is overdue."""

    name = "manual_fix"
    title = "Manual fix recorded"
    position = 93
    events = (ManualFixEvent.RECORDED,)
    is_mandatory = True
    is_urgent = True
    skips_actor = True
    verb = "fixed"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify those who handle incidents in the environment, and those who can review the fix."""
        responders = get_holder_ids(Permission.HANDLE_INCIDENTS, context)
        return responders | get_holder_ids(Permission.APPROVE_CHANGE, context)

    def get_reminder_times(self, context: EventContext, first_at: datetime) -> list[datetime]:
        return [_get_fix(context).review_due_at]

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """A review cancels only the reminder."""
        fix = _get_fix(context)
        return fix.reviewed_at is None or timezone.now() < fix.review_due_at

    def compose(self, context: EventContext, message_id: str) -> Message:
        fix = _get_fix(context)
        status = ": review overdue" if fix.is_review_overdue else ""
        content = {"environment": context.subject, "manual_fix": fix.pk}
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{context.subject}] {fix}{status}"),
            text=truncate_text(f"{fix.description} Another person must review it."),
            facts=(("Review due", f"{fix.review_due_at:%Y-%m-%d %H:%M} UTC"),),
            url=build_absolute_url(fix.get_absolute_url()),
            action="Review fix",
            thread=context.subject,
            project=str(context.event.project or ""),
            at=context.event.recorded_at,
            payload={"subject": "environment", "verb": self.verb, "content": content},
        )


def _get_fix(context: EventContext) -> ManualFix:
    return ManualFix.objects.get(pk=context.data["manual_fix"])


KIND: Final = ManualFixNotification()
