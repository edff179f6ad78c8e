"""Something runs otherwise than it was approved."""

from collections.abc import Collection
from typing import Final

from catalog.models import EnvironmentUserObjectPermission
from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import Kind
from integrations.notifications.message import Message, Occasion, one_line, page, shortened


class FoundWrong(Kind):
    """Told to everybody who runs that environment, whatever they chose."""

    name = "found_wrong"
    title = "What runs is not what was approved"
    position = 86
    events = (DeploymentEvent.FOUND,)
    is_mandatory = True
    verb = "found"

    def tells_of(self, occasion: Occasion) -> bool:
        """Of what matters."""
        return occasion.data.get("severity") in {"critical", "high"}

    def concerns(self, occasion: Occasion) -> Collection[int]:
        """Those who may deploy there."""
        grants = EnvironmentUserObjectPermission.objects.with_permission("deploy_to_environment")
        operators = grants.filter(content_object_id=self._environment(occasion))
        return set(operators.values_list("user_id", flat=True))

    @staticmethod
    def _environment(occasion: Occasion) -> int:
        return int(occasion.event.stream.rpartition("/")[2])

    def compose(self, occasion: Occasion, message_id: str) -> Message:
        """Say what it is, and lead to the ways out."""
        what = str(occasion.data.get("what", ""))
        return Message(
            id=message_id,
            kind=self.name,
            title=one_line(f"[{occasion.subject}] {shortened(what, 120)}"),
            text=shortened(what),
            facts=(("Severity", str(occasion.data.get("severity", ""))),),
            url=page(f"/findings/{occasion.data.get('finding')}/"),
            action="See what can be done",
            thread=occasion.subject,
            project=str(occasion.event.project or ""),
            at=occasion.event.recorded_at,
            machine={
                "subject": "environment",
                "verb": self.verb,
                "content": {
                    "environment": occasion.subject,
                    "finding": occasion.data.get("finding"),
                    "kind": occasion.data.get("kind"),
                    "severity": occasion.data.get("severity"),
                },
            },
        )


KIND: Final = FoundWrong()
