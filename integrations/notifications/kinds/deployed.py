"""Notification: a release is deployed."""

from typing import Final

from deployments.status.summary import describe_deployment
from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class Deployed(AboutRequest):
    """The deployment succeeded."""

    name = "deployed"
    title = "Release deployed"
    position = 60
    events = (ReleaseEvent.DEPLOYED,)
    verb = "deployed"

    def headline(self, request: ChangeRequest) -> str:
        return f"deployed {request.release.version} to {request.environment.name}"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        """Describe how each artifact was verified."""
        return describe_deployment(request)


KIND: Final = Deployed()
