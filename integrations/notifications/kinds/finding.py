"""Notification: a finding was opened for an environment."""

from collections.abc import Collection
from typing import Final

from catalog.models import EnvironmentUserObjectPermission
from integrations.notifications.kind import FindingNotification, get_deployer_ids
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line, truncate_text
from models_registry.models.finding import VULNERABILITY_KIND


class FindingOpenedNotification(FindingNotification):
    """Sent to the users who can deploy to the environment, because they can fix it."""

    name = "finding"
    title = "Finding opened in an environment"
    position = 85
    events = (
        "deployments.found",
        "deployments.finding_escalated",
        "deployments.finding_returned",
        "deployments.finding_exploited",
        "deployments.no_longer_accepted",
    )
    verb = "found"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Those who can waive a gate, such as the security team, also learn of vulnerabilities."""
        recipients = get_deployer_ids(context)
        if context.data.get("kind") == VULNERABILITY_KIND:
            grants = EnvironmentUserObjectPermission.objects.with_permission("waive_gate")
            recipients.update(
                grants.filter(content_object_id=context.environment_id).values_list(
                    "user_id", flat=True
                )
            )
        return recipients

    def describe_finding(self, context: EventContext, message_id: str) -> Message:
        """Use the finding's description from the event."""
        project, finding = context.event.project or "", context.data.get("finding")
        description = context.personal_data.get("what") or str(context.data.get("what", ""))
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{project}] Finding in {context.subject}"),
            text=truncate_text(description),
            url=build_absolute_url(f"/findings/{finding}/" if finding else f"/projects/{project}/"),
            action="View finding",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "finding",
                "verb": self.verb,
                "content": {"project": project, "subject": context.subject, "finding": finding},
            },
        )


KIND: Final = FindingOpenedNotification()
