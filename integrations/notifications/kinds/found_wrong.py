"""Notification: the live state differs seriously from what was approved."""

from collections.abc import Collection
from typing import Final

from catalog.models import EnvironmentUserObjectPermission
from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import Kind
from integrations.notifications.message import Message, Occasion, one_line, page, shortened


class FoundWrong(Kind):
    """Mandatory for all users who can deploy to the environment."""

    name = "found_wrong"
    title = "Critical or high-severity finding"
    position = 86
    events = (DeploymentEvent.FOUND,)
    is_mandatory = True
    verb = "found"

    def tells_of(self, context: Occasion) -> bool:
        """Apply to critical and high severities only."""
        return context.data.get("severity") in {"critical", "high"}

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the users who can deploy to the environment."""
        grants = EnvironmentUserObjectPermission.objects.with_permission("deploy_to_environment")
        operators = grants.filter(content_object_id=self._environment(context))
        return set(operators.values_list("user_id", flat=True))

    @staticmethod
    def _environment(context: Occasion) -> int:
        return int(context.event.stream.rpartition("/")[2])

    def compose(self, context: Occasion, message_id: str) -> Message:
        """Describe the finding and link to its page."""
        description = str(context.data.get("what", ""))
        return Message(
            id=message_id,
            kind=self.name,
            title=one_line(f"[{context.subject}] {shortened(description, 120)}"),
            text=shortened(description),
            facts=(("Severity", str(context.data.get("severity", ""))),),
            url=page(f"/findings/{context.data.get('finding')}/"),
            action="View finding",
            thread=context.subject,
            project=str(context.event.project or ""),
            at=context.event.recorded_at,
            machine={
                "subject": "environment",
                "verb": self.verb,
                "content": {
                    "environment": context.subject,
                    "finding": context.data.get("finding"),
                    "kind": context.data.get("kind"),
                    "severity": context.data.get("severity"),
                },
            },
        )


KIND: Final = FoundWrong()
