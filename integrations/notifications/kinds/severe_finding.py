"""Notification: the live state differs seriously from what was approved."""

from collections.abc import Collection
from typing import Final

from catalog.models import EnvironmentUserObjectPermission
from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import FindingNotification
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line, truncate_text


class SevereFindingNotification(FindingNotification):
    """Mandatory for all users who can deploy to the environment."""

    name = "found_wrong"
    title = "Critical or high-severity finding"
    position = 86
    events = (
        DeploymentEvent.FINDING_OPENED,
        DeploymentEvent.FINDING_ESCALATED,
        DeploymentEvent.FINDING_RETURNED,
        DeploymentEvent.FINDING_EXPLOITED,
    )
    is_mandatory = True
    needs_action = True
    verb = "found"

    def applies_to(self, context: EventContext) -> bool:
        """Apply to critical and high severities only."""
        return context.data.get("severity") in {"critical", "high"}

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the users who can deploy to the environment."""
        grants = EnvironmentUserObjectPermission.objects.with_permission("handle_incidents")
        operators = grants.filter(content_object_id=self._get_environment_id(context))
        return set(operators.values_list("user_id", flat=True))

    @staticmethod
    def _get_environment_id(context: EventContext) -> int:
        return int(context.event.stream.rpartition("/")[2])

    def describe_finding(self, context: EventContext, message_id: str) -> Message:
        """Describe the finding and link to its page."""
        description = str(context.data.get("what", ""))
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{context.subject}] {truncate_text(description, 120)}"),
            text=truncate_text(description),
            facts=(("Severity", str(context.data.get("severity", ""))),),
            url=build_absolute_url(f"/findings/{context.data.get('finding')}/"),
            action="View finding",
            thread=context.subject,
            project=str(context.event.project or ""),
            at=context.event.recorded_at,
            payload={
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


KIND: Final = SevereFindingNotification()
