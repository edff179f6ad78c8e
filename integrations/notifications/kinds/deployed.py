"""A release runs where it was to go."""

from typing import Final

from deployments.status.summary import describe_deployment
from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class Deployed(AboutRequest):
    """The deployment succeeded."""

    name = "deployed"
    title = "A release is deployed"
    position = 60
    events = (ReleaseEvent.DEPLOYED,)
    verb = "deployed"

    def headline(self, request: ChangeRequest) -> str:
        """Say where."""
        return f"is deployed: {request.release.version} runs on {request.environment.name}"

    def sentence(self, occasion: Occasion, request: ChangeRequest) -> str:
        """Say how far each artifact was verified."""
        return describe_deployment(request)


KIND: Final = Deployed()
