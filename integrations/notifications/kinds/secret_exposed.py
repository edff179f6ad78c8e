"""Notification: a token was saved as the name of a secret."""

from collections.abc import Collection
from typing import Final

from django.urls import reverse

from catalog.permissions import Permission
from catalog.secrets.audit_events import SecretEvent
from integrations.notifications.kind import NotificationType, get_administrator_ids
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url


class SecretExposedNotification(NotificationType):
    """Sent to the project's administrators, or to the superusers if there are none."""

    name = "secret_exposed"
    title = "A token was exposed"
    position = 97
    events = (SecretEvent.EXPOSED,)
    is_mandatory = True
    is_urgent = True
    verb = "exposed"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return get_administrator_ids(Permission.MANAGE_PROJECT, context)

    def compose(self, context: EventContext, message_id: str) -> Message:
        project = context.event.project or ""
        return Message(
            id=message_id,
            kind=self.name,
            title=f"[{project or 'Gatehouse'}] Revoke an exposed token",
            text=(
                "A value that looks like a token was saved as the name of a secret. It is now masked, "
                "but audit log entries cannot be changed. Revoke it in the system that issued it."
            ),
            url=build_absolute_url(reverse("secrets:exposed")),
            action="View exposed tokens",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            payload={"subject": "secret", "verb": self.verb, "content": {"project": project}},
        )


KIND: Final = SecretExposedNotification()
