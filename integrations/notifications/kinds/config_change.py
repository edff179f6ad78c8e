"""Notification: a configuration change needs a second user's approval."""

from collections.abc import Collection
from typing import Final

from django.urls import reverse

from audit.parts import part_of
from catalog.audit_events import CatalogEvent
from catalog.models import ConfigChange
from catalog.protection.reviewers import find_reviewers
from integrations.notifications.kind import Kind
from integrations.notifications.message import Message, Occasion, one_line, page


class ConfigChangeProposed(Kind):
    """Sent to everyone who can approve it."""

    name = "config_change"
    title = "Configuration change needs your review"
    position = 19
    events = (CatalogEvent.CONFIG_CHANGE_PROPOSED,)
    is_mandatory = True
    verb = "proposed"

    def concerns(self, context: Occasion) -> Collection[int]:
        """Return the users who could approve it when it was proposed."""
        change = _pending(context)
        return change.notified_ids if change else ()

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Skip the message once the change is closed or the recipient can no longer approve it."""
        change = _pending(context)
        if change is None:
            return False
        return user_id is None or find_reviewers(change).filter(pk=user_id).exists()

    def compose(self, context: Occasion, message_id: str) -> Message:
        """Link to the diff, which the message does not include."""
        project, summary = context.event.project or "", str(context.data["summary"])
        change_id = _change_id(context)
        return Message(
            id=message_id,
            kind=self.name,
            title=one_line(f"[{project or 'Gatehouse'}] Review needed: {summary}"),
            text="This change could weaken a control. It takes effect when a second user approves it.",
            url=page(reverse("catalog:config-change", args=[change_id])),
            action="Review the change",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            machine={
                "subject": "configchange",
                "verb": self.verb,
                "content": {"project": project, "configChange": change_id, "summary": summary},
            },
        )


def _change_id(context: Occasion) -> int:
    return int(part_of(context.event.facts, "object")["id"])


def _pending(context: Occasion) -> ConfigChange | None:
    return ConfigChange.objects.pending().filter(pk=_change_id(context)).first()


KIND: Final = ConfigChangeProposed()
