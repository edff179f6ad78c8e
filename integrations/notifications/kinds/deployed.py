"""Notification: a release is deployed."""

from typing import Any, Final

from catalog.models import Artifact
from deployments.status.summary import describe_deployment
from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeKind, ChangeRequest


class RequestDeployedNotification(ChangeRequestNotification):
    """The deployment succeeded."""

    name = "deployed"
    title = "Release deployed"
    position = 60
    events = (ReleaseEvent.DEPLOYED,)
    is_default = False
    verb = "deployed"

    def get_headline(self, request: ChangeRequest) -> str:
        headline = f"deployed {request.release.version} to {request.environment.name}"
        return f"{headline} (items not applied)" if request.not_applied else headline

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Describe the release, its approvers and each artifact's verification."""
        release, environment = request.release, request.environment.name
        outcome = f"Release {release} was {'partly ' if request.not_applied else ''}deployed to {environment}"
        if request.kind == ChangeKind.ROLLBACK and not request.not_applied:
            outcome = f"{environment} was rolled back to {release}"
        if names := [row.person_name for row in request.approvals.all() if not row.voided_at]:
            outcome += f", approved by {', '.join(names)}"
        return f"{outcome}. {describe_deployment(request)}".strip()

    def build_payload(self, request: ChangeRequest) -> dict[str, Any]:
        payload = super().build_payload(request)
        if request.not_applied:
            artifacts = Artifact.objects.filter(pk__in=request.not_applied)
            payload["content"]["notApplied"] = sorted(artifact.name for artifact in artifacts)
        return payload


KIND: Final = RequestDeployedNotification()
