"""A configuration change needs a second person."""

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
    title = "A configuration change needs your review"
    position = 19
    events = (CatalogEvent.CONFIG_CHANGE_PROPOSED,)
    is_mandatory = True
    verb = "proposed"

    def concerns(self, occasion: Occasion) -> Collection[int]:
        """Return the users who could approve it when it was proposed."""
        change = _pending(occasion)
        return change.notified_ids if change else ()

    def still_holds(self, occasion: Occasion, person: int | None) -> bool:
        """Skip the message once the change is closed or the recipient can no longer approve it."""
        change = _pending(occasion)
        if change is None:
            return False
        return person is None or find_reviewers(change).filter(pk=person).exists()

    def compose(self, occasion: Occasion, message_id: str) -> Message:
        """Link to the diff, which the message does not include."""
        project, summary = occasion.event.project or "", str(occasion.data["summary"])
        change_id = _change_id(occasion)
        return Message(
            id=message_id,
            kind=self.name,
            title=one_line(f"[{project or 'Gatehouse'}] Review needed: {summary}"),
            text="This change could weaken a control. It takes effect when a second person approves it.",
            url=page(reverse("catalog:config-change", args=[change_id])),
            action="Review the change",
            thread=occasion.subject,
            project=project,
            at=occasion.event.recorded_at,
            machine={
                "subject": "configchange",
                "verb": self.verb,
                "content": {"project": project, "configChange": change_id, "summary": summary},
            },
        )


def _change_id(occasion: Occasion) -> int:
    return int(part_of(occasion.event.facts, "object")["id"])


def _pending(occasion: Occasion) -> ConfigChange | None:
    return ConfigChange.objects.pending().filter(pk=_change_id(occasion)).first()


KIND: Final = ConfigChangeProposed()
