"""Notification: a configuration change needs a second user's approval."""

from collections.abc import Collection
from typing import Final

from django.urls import reverse

from audit.parts import get_facts_section
from catalog.audit_events import CatalogEvent
from catalog.models import ConfigChange
from catalog.protection.reviewers import find_reviewers
from integrations.notifications.kind import NotificationType
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line


class ConfigChangeProposedNotification(NotificationType):
    """Sent to everyone who can approve it."""

    name = "config_change"
    title = "Configuration change needs your review"
    position = 19
    events = (CatalogEvent.CONFIG_CHANGE_PROPOSED,)
    is_mandatory = True
    needs_action = True
    verb = "proposed"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Return the users who could approve it when it was proposed."""
        change = _get_pending_change(context)
        return change.notified_ids if change else ()

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Skip the message once the change is closed or the recipient can no longer approve it."""
        change = _get_pending_change(context)
        if change is None:
            return False
        return user_id is None or find_reviewers(change).filter(pk=user_id).exists()

    def compose(self, context: EventContext, message_id: str) -> Message:
        """Link to the diff, which the message does not include."""
        project, summary = context.event.project or "", str(context.data["summary"])
        change_id = _get_change_id(context)
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{project or 'Gatehouse'}] Review needed: {summary}"),
            text="This change could weaken a control. It takes effect when a second user approves it.",
            url=build_absolute_url(reverse("catalog:config-change", args=[change_id])),
            action="Review the change",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "configchange",
                "verb": self.verb,
                "content": {"project": project, "configChange": change_id, "summary": summary},
            },
        )


def _get_change_id(context: EventContext) -> int:
    return int(get_facts_section(context.event.facts, "object")["id"])


def _get_pending_change(context: EventContext) -> ConfigChange | None:
    return ConfigChange.objects.pending().filter(pk=_get_change_id(context)).first()


KIND: Final = ConfigChangeProposedNotification()
