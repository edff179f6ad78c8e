"""Notification: a host or job has stopped sending snapshots."""

from collections.abc import Collection
from typing import Final

from django.urls import reverse
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.models import Target
from integrations.notifications.kind import NotificationType, get_deployer_ids
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line, truncate_text


class SnapshotOverdueNotification(NotificationType):
    """Sent to the users who can deploy to the environment."""

    name = "snapshot_overdue"
    title = "Snapshot overdue"
    position = 87
    events = (DeploymentEvent.SOURCE_OVERDUE,)
    verb = "unobserved"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return get_deployer_ids(context)

    def get_dedup_key(self, context: EventContext) -> str:
        return f"{context.event.stream}:{context.data.get('due_at')}"

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        return Target.objects.filter(
            environment=context.environment_id, reported_until__lte=timezone.now()
        ).exists()

    def compose(self, context: EventContext, message_id: str) -> Message:
        project, _, name = context.subject.partition("/")
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{context.subject}] Snapshot overdue"),
            text=truncate_text(
                f"{context.data.get('why')} Until then, the environment is not watched."
            ),
            url=build_absolute_url(reverse("deployments:snapshot-sources", args=[project, name])),
            action="View sources",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "environment",
                "verb": self.verb,
                "content": {"environment": context.subject},
            },
        )


KIND: Final = SnapshotOverdueNotification()
