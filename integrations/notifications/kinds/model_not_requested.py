"""Notification: a new model version was not requested automatically, and its owner has to act."""

from collections.abc import Collection
from typing import Final

from audit.parts import get_facts_section
from catalog.models import ProjectUserObjectPermission
from catalog.permissions import Permission
from integrations.notifications.kind import NotificationType
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line
from releases.audit_events import ReleaseEvent
from releases.models import ModelCandidate


class ModelNotRequestedNotification(NotificationType):
    """Mandatory, because nothing else happens to the version."""

    name = "model_not_requested"
    title = "Model version not requested"
    position = 15
    events = (ReleaseEvent.MODEL_REQUEST_SKIPPED,)
    is_mandatory = True
    needs_action = True
    verb = "notrequested"

    def applies_to(self, context: EventContext) -> bool:
        return bool(context.data.get("has_task"))

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Without an owner in the project, notify those who manage it."""
        artifact = _get_candidate(context).version.model.artifact
        grants = ProjectUserObjectPermission.objects.filter(
            content_object=artifact.project_id, user__is_active=True
        )
        owners = grants.with_permission(Permission.VIEW_PROJECT.codename).filter(
            user=getattr(getattr(artifact, "inventory_model", None), "owner_id", None)
        )
        managers = grants.with_permission(Permission.MANAGE_PROJECT.codename)
        return {grant.user_id for grant in owners or managers}

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        return _get_candidate(context).task_since is not None

    def compose(self, context: EventContext, message_id: str) -> Message:
        candidate = _get_candidate(context)
        version = candidate.version
        project, why = version.audit_project, str(context.data.get("why"))
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{project}] {version} was not requested automatically"),
            text=f"{why} {candidate.next_step}",
            facts=(),
            url=build_absolute_url(candidate.get_absolute_url()),
            action="View version",
            thread=version.audit_stream,
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "modelversion",
                "verb": self.verb,
                "content": {
                    "project": project,
                    "model": version.model.name,
                    "version": version.number,
                    "reason": why,
                },
            },
        )


def _get_candidate(context: EventContext) -> ModelCandidate:
    candidates = ModelCandidate.objects.select_related(
        "version__model__registry__project", "version__model__artifact__inventory_model"
    )
    return candidates.get(version=get_facts_section(context.event.facts, "object")["id"])


KIND: Final = ModelNotRequestedNotification()
