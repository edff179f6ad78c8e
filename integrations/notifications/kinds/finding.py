"""Notification: a finding was opened for an environment."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import Kind, operators_of
from integrations.notifications.message import Message, Occasion, one_line, page, shortened


class Finding(Kind):
    """Sent to the users who can deploy to the environment, because they can fix it."""

    name = "finding"
    title = "Finding opened in an environment"
    position = 85
    events = ("deployments.found", "deployments.no_longer_accepted")
    verb = "found"

    def concerns(self, context: Occasion) -> Collection[int]:
        return operators_of(context)

    def compose(self, context: Occasion, message_id: str) -> Message:
        """Use the finding's description from the event."""
        project, finding = context.event.project or "", context.data.get("finding")
        description = context.words.get("what") or str(context.data.get("what", ""))
        return Message(
            id=message_id,
            kind=self.name,
            title=one_line(f"[{project}] Finding in {context.subject}"),
            text=shortened(description),
            url=page(f"/findings/{finding}/" if finding else f"/projects/{project}/"),
            action="View finding",
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            machine={
                "subject": "finding",
                "verb": self.verb,
                "content": {"project": project, "subject": context.subject, "finding": finding},
            },
        )


KIND: Final = Finding()
