"""Notification: a release is deployed."""

from typing import Final

from deployments.status.summary import describe_deployment
from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class RequestDeployedNotification(ChangeRequestNotification):
    """The deployment succeeded."""

    name = "deployed"
    title = "Release deployed"
    position = 60
    events = (ReleaseEvent.DEPLOYED,)
    verb = "deployed"

    def get_headline(self, request: ChangeRequest) -> str:
        return f"deployed {request.release.version} to {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Describe how each artifact was verified."""
        return describe_deployment(request)


KIND: Final = RequestDeployedNotification()
