"""Detect when a later deployment makes a request obsolete."""

from audit.recording.log_subject import SYSTEM_USERNAME
from releases.changes.auto_promotion import get_auto_promotion
from releases.history.promotions import find_promotion_conflict, load_version_changes
from releases.history.timeline import VALUES, DeploymentHistory
from releases.models import ChangeKind, ChangeRequest
from releases.states import ChangeRequestState


def find_superseding_request(change_request: ChangeRequest) -> str | None:
    """Return the change request that makes an automatic, blocked or report-only request obsolete."""
    if change_request.kind == ChangeKind.PROMOTION:
        return _find_for_promotion(change_request) or _find_for_abandoned(change_request)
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
    change = DeploymentHistory.load(
        change_request.environment_id, [VALUES, *artifact_ids]
    ).last_change()
    return change.label if change and change.deployed_at > change_request.requested_at else None


def _find_for_promotion(change_request: ChangeRequest) -> str | None:
    """An automatic promotion ends if its source is rolled back, or it would no longer be opened."""
    promotion = get_auto_promotion(change_request)
    if promotion is None:
        return None
    source, environment = promotion.source, change_request.environment
    if source.has_been_rolled_back:
        return f"the rollback of {source.label}"
    release = change_request.release
    changes = load_version_changes(release.base or release, environment)
    conflict = find_promotion_conflict(changes, environment)
    return f"CR-{conflict.number}" if conflict else None


def _find_for_abandoned(change_request: ChangeRequest) -> str | None:
    """A promotion that awaits no decision ends once newer versions of all that it changes were deployed."""
    is_idle = change_request.state == ChangeRequestState.BLOCKED or change_request.report_only
    if not is_idle or change_request.imported or change_request.helm_values_id:
        return None
    newer = [
        [
            row.number
            for row in change.undone
            if row.is_certain and row.since and row.since > change_request.requested_at
        ]
        for change in load_version_changes(change_request.release, change_request.environment)
    ]
    return f"CR-{max(map(max, newer))}" if newer and all(newer) else None
