"""Notification: a rollback or an emergency change waits for someone to deploy it."""

from collections.abc import Collection
from typing import Final

from integrations.notifications.kind import ChangeRequestNotification, get_deployer_ids
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeKind, ChangeRequest


class ManualDeploymentNotification(ChangeRequestNotification):
    """A promotion can wait until someone reads their inbox. An incident cannot."""

    name = "manual_deployment"
    title = "Rollback or emergency change needs a manual deployment"
    position = 16
    events = (ReleaseEvent.DEPLOYING,)
    is_urgent = True
    is_mandatory = True
    needs_action = True
    verb = "manualdeploymentneeded"
    action = "Report result"

    def applies_to(self, context: EventContext) -> bool:
        request = context.request
        return bool(request and request.awaits_deployer and request.kind != ChangeKind.PROMOTION)

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Do not ask for a deployment that has been stopped, or has lost its clearance."""
        return self.applies_to(context) and not (context.request and context.request.held_by)

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return get_deployer_ids(context)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"needs a manual deployment to {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        return f"Deploy {request.release.version} now, then report the result."


KIND: Final = ManualDeploymentNotification()
