"""Detect when a later deployment makes a request obsolete."""

from datetime import datetime
from typing import Any

from django.db.models import QuerySet

from audit.models import Event
from audit.recording.log_subject import SYSTEM_USERNAME
from catalog.models import UserKind
from common.db.compiled_query import compiled_values
from releases.audit_events import ReleaseEvent
from releases.changes.auto_promotion import get_auto_promotion
from releases.contents.values import changes_values
from releases.contents.version_graph import VersionGraph
from releases.contents.version_order import find_version_order
from releases.history.later_builds import compare_with_deployed, was_requested_as_downgrade
from releases.history.promotions import find_promotion_conflict, load_version_changes
from releases.history.restorations import Restoration, is_later, load_restoration
from releases.history.timeline import COMMIT, get_digests
from releases.models import ChangeKind, ChangeRequest
from releases.quarantine.lookup import load_release_versions
from releases.states import ChangeRequestState


def find_superseding_request(change_request: ChangeRequest) -> str | None:
    """Return the change request that makes an open request obsolete."""
    if has_own_settings(change_request):
        return None
    if change_request.kind == ChangeKind.PROMOTION:
        return (
            _find_for_promotion(change_request)
            or _find_for_abandoned(change_request)
            or _find_for_pipeline(change_request)
        )
    if change_request.takes_back is not None:
        later = ChangeRequest.objects.deployed_since(change_request.takes_back)
        newest = later.order_by("deployed_at").last()
        return newest.label if newest else None
    if change_request.kind == ChangeKind.ROLLBACK:
        return _find_for_rollback(change_request)
    return None


def has_own_settings(request: ChangeRequest) -> bool:
    """Return whether a person's request has Helm values or a commit. A rollback's come from history."""
    has_settings = bool(request.helm_values_id or request.commit)
    return has_settings and request.kind != ChangeKind.ROLLBACK and request.requested_by.is_person


def will_be_superseded(request: ChangeRequest, release_id: int, *, by_policy: bool) -> bool:
    """Return whether deploying a release would make an open promotion obsolete.

    Args:
        by_policy: the policy's ``newer_supersedes``.
    """
    if request.kind != ChangeKind.PROMOTION or request.imported or has_own_settings(request):
        return False
    changes = load_version_changes(request.release.base or request.release, request.environment)
    successors = {row.artifact_id: row for row in load_release_versions(release_id)}
    if not changes or any(row.to.artifact_id not in successors for row in changes):
        return False
    pairs = [(successors[row.to.artifact_id], row.to) for row in changes]
    graph = VersionGraph((new, old.pk) for new, old in pairs)
    order = find_version_order(graph, pairs)
    if by_policy and not changes_values(request):
        return not any(order.is_known_newer(old, new) for new, old in pairs)
    # Once the release is deployed, a version that both have is no longer a change.
    if not (pairs := [(new, old) for new, old in pairs if new.digest != old.digest]):
        return False
    if _is_abandoned(request) or get_auto_promotion(request):
        return all(order.is_newer(new, old) for new, old in pairs)
    is_contained = all(
        (new.pk, old.pk) in order.descents and not graph.get_original(new.pk).is_claim
        for new, old in pairs
    )
    return is_contained and _is_from_pipeline(request) and not _is_deliberate(request)


def get_superseded_by(change_request: ChangeRequest) -> str:
    """Return what superseded the request, such as ``CR-12``."""
    events = Event.objects.filter(stream=change_request.audit_stream, type=ReleaseEvent.SUPERSEDED)
    facts = events.values_list("facts", flat=True).first()
    return str(facts["data"]["by_request"]) if facts else "a newer request"


def _find_for_rollback(rollback: ChangeRequest) -> str | None:
    """A rollback ends once later requests have replaced all that it would undo.

    An automatic one ends once they have replaced anything.
    """
    if not _find_deployed_since(rollback.environment_id, rollback.requested_at):
        return None
    restoration = load_restoration(rollback)
    if restoration is None:
        return None
    history = restoration.history
    last = history.last_change(restoration.parts)
    if rollback.requested_by.username == SYSTEM_USERNAME and last and is_later(last, rollback):
        return last.label
    later = [state.after for state in history.states.values() if is_later(state.after, rollback)]
    related = [row for row in later if row is last or row.items.keys() & restoration.artifact_ids]
    if not related or _has_cause(rollback, restoration):
        return None
    return related[-1].label


def _has_cause(rollback: ChangeRequest, restoration: Restoration) -> bool:
    """Return whether anything may still run that it was requested to undo."""
    history = restoration.history
    current = history.current or restoration.state
    for revision in restoration.undone:
        is_deployed = current.revisions[revision.part] is revision
        if revision.part == COMMIT:
            is_deployed = revision.content == current.after.commit
        if is_deployed and not is_later(revision.change, rollback):
            return True
    for attempt in history.open_attempts:
        uncertain = history.get_uncertain(attempt) & history.changes(get_digests(attempt))
        if uncertain & restoration.artifact_ids and not is_later(attempt, rollback):
            return True
    return False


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
    is_reviewed = bool(change_request.rules) and not change_request.is_report_only
    conflict = find_promotion_conflict(changes, environment, is_reviewed=is_reviewed)
    return f"CR-{conflict.number}" if conflict else None


def _find_for_abandoned(change_request: ChangeRequest) -> str | None:
    """An idle or automatic promotion ends once newer versions of all that it changes were deployed."""
    if not _is_abandoned(change_request):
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


def _find_for_pipeline(change_request: ChangeRequest) -> str | None:
    """CI's promotion ends once later commits that contain all that it changes were deployed."""
    if not (
        _is_from_pipeline(change_request)
        and _find_deployed_since(change_request.environment_id, change_request.requested_at)
    ):
        return None
    comparisons = compare_with_deployed(change_request.release, change_request.environment_id)
    is_contained = comparisons and all(row.descendants for row in comparisons)
    if not is_contained or _is_deliberate(change_request):
        return None
    return f"CR-{max(deployed.number for row in comparisons for deployed in row.descendants)}"


def _is_abandoned(request: ChangeRequest) -> bool:
    is_idle = request.state == ChangeRequestState.BLOCKED or request.report_only
    is_unowned = request.requested_by.kind == UserKind.SYSTEM and not get_auto_promotion(request)
    return (is_idle or is_unowned) and not (request.imported or request.helm_values_id)


def _is_from_pipeline(request: ChangeRequest) -> bool:
    promotion = get_auto_promotion(request)
    requester = promotion.initiator if promotion else request.requested_by
    is_service = requester.kind not in {UserKind.PERSON, UserKind.SYSTEM}
    return is_service and request.is_confirmed and not request.imported


def _is_deliberate(request: ChangeRequest) -> bool:
    """Return whether it asks for more than the newest commit."""
    return bool(
        request.helm_values_id
        or hasattr(request, "train_member")
        or was_requested_as_downgrade(request)
    )


@compiled_values
def _find_deployed_since(environment_id: int, since: datetime) -> QuerySet[ChangeRequest, Any]:
    deployed = ChangeRequest.objects.filter(
        environment=environment_id, state=ChangeRequestState.DEPLOYED, deployed_at__gt=since
    )
    return deployed.order_by().values_list("number")
