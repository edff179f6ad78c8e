"""Detect when a later deployment makes an automatic rollback obsolete."""

from audit.recording.log_subject import SYSTEM_USERNAME
from releases.history.timeline import DeploymentHistory
from releases.models import ChangeKind, ChangeRequest


def find_superseding_request(change_request: ChangeRequest) -> str | None:
    """Return the label of the deployed change request that makes an automatic rollback obsolete."""
    if change_request.takes_back is not None:
        later = ChangeRequest.objects.deployed_since(change_request.takes_back)
        newest = later.order_by("deployed_at").last()
        return newest.label if newest else None
    if (
        change_request.kind != ChangeKind.ROLLBACK
        or change_request.requested_by.username != SYSTEM_USERNAME
    ):
        return None
    artifact_ids = change_request.release.artifact_versions.values_list("artifact", flat=True)
    change = DeploymentHistory.load(change_request.environment_id, list(artifact_ids)).last_change()
    return change.label if change and change.deployed_at > change_request.requested_at else None
