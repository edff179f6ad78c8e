"""Notification: a condition of a validation or an approval is assigned, or is overdue."""

from collections.abc import Collection
from typing import Final

from deployments.audit_events import DeploymentEvent
from integrations.notifications.kind import NotificationType
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line
from models_registry.models import Finding
from releases.audit_events import ReleaseEvent
from releases.models import Condition
from releases.validation.findings import CONDITION_OVERDUE


class ConditionNotification(NotificationType):
    """Mandatory for the condition's owner, who may have had no part in setting it."""

    name = "condition"
    title = "Condition assigned or overdue"
    position = 87
    events = (
        ReleaseEvent.CONDITION_SET,
        ReleaseEvent.FINDING_RAISED,
        DeploymentEvent.FINDING_OPENED,
    )
    is_mandatory = True
    skips_actor = True
    needs_action = True
    verb = "due"

    def applies_to(self, context: EventContext) -> bool:
        return _get_status(context) == "assigned" or context.data.get("kind") == CONDITION_OVERDUE

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        owners = Condition.objects.filter(pk=_get_condition_id(context))
        return set(owners.values_list("owner", flat=True))

    def get_dedup_key(self, context: EventContext) -> str:
        """Notify once, although each environment gets a finding."""
        return f"condition {_get_condition_id(context)} {_get_status(context)}"

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        return Condition.objects.open().filter(pk=_get_condition_id(context)).exists()

    def compose(self, context: EventContext, message_id: str) -> Message:
        """Quote the condition and link to the page that lists it."""
        condition = Condition.objects.for_display().get(pk=_get_condition_id(context))
        project, status = condition.project.slug, _get_status(context)
        due_on = condition.due_on.isoformat()
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(
                f"[{project}] Condition on {condition.subject} is {status}: {condition.label}"
            ),
            text=condition.text,
            facts=(
                ("Owner", condition.owner.display_name),
                ("Due", due_on),
                ("Set by", condition.set_by.display_name),
            ),
            url=build_absolute_url(condition.get_absolute_url()),
            action="View condition",
            thread=str(condition),
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "condition",
                "verb": self.verb,
                "content": {
                    "project": project,
                    "condition": condition.pk,
                    "status": status,
                    "dueOn": due_on,
                },
            },
        )


def _get_status(context: EventContext) -> str:
    return "assigned" if context.event.type == ReleaseEvent.CONDITION_SET else "overdue"


def _get_condition_id(context: EventContext) -> int:
    findings = Finding.objects.filter(pk=context.data.get("finding", 0))
    condition = context.data.get("condition")
    return int(condition or findings.values_list("facts__condition", flat=True).first() or 0)


KIND: Final = ConditionNotification()
