"""Re-evaluate an open change request after a change to evidence, policy, target, roles or time."""

from collections import defaultdict
from datetime import datetime, timedelta

from django.db import transaction
from django.utils import timezone

from catalog.models import User
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.clearance.tracking import refresh_clearance
from releases.contents.values import changes_values
from releases.evaluation.result import ChangeRequestEvaluation
from releases.history.later_builds import has_earlier_build
from releases.history.superseding import find_superseding_request, has_own_settings
from releases.models import ChangeKind, ChangeRequest
from releases.policy.baselines.effective import get_effective_policy
from releases.states import (
    OPEN_STATES,
    REEVALUATED_STATES,
    ChangeRequestState,
    ChangeRequestTransition,
)
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.transitions import apply_transition


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def reevaluate(number: int, *, why: str = "one of its inputs changed", by: User) -> ChangeRequest:
    """Bring the change request up to date, or expire it if its time limit has passed.

    Never changes the state of a request that has started or ended. Idempotent.
    """
    change_request = lock_change_request(number)
    if change_request.state not in OPEN_STATES:
        refresh_clearance(change_request)
        return change_request
    now = timezone.now()
    if change_request.expires_at and change_request.expires_at <= now:
        apply_transition(
            change_request, ChangeRequestTransition.EXPIRE, ReleaseEvent.EXPIRED, by=by
        )
        return change_request
    if _expire_if_start_missed(change_request, now, by=by) or _supersede_if_obsolete(
        change_request, by=by
    ):
        return change_request
    if change_request.state in REEVALUATED_STATES:
        apply_evaluation(change_request, by=by, why=why)
    return change_request


def _expire_if_start_missed(change_request: ChangeRequest, now: datetime, *, by: User) -> bool:
    """Expire an approved request that missed its start by more than the policy's ``missed_start_hours``."""
    planned = change_request.held_until
    if change_request.state != ChangeRequestState.SCHEDULED or planned is None or planned >= now:
        return False
    policy = get_effective_policy(change_request.environment).policy
    hours = policy.missed_start_hours if policy else None
    if hours is None or now - planned <= timedelta(hours=hours):
        return False
    apply_transition(
        change_request,
        ChangeRequestTransition.EXPIRE,
        ReleaseEvent.START_MISSED,
        by=by,
        planned=f"{planned:%Y-%m-%d %H:%M} UTC",
        hours=hours,
    )
    return True


def _supersede_if_obsolete(change_request: ChangeRequest, *, by: User) -> bool:
    """Supersede a request that a later change has made obsolete."""
    newer = find_superseding_request(change_request)
    if newer is None:
        return False
    apply_transition(
        change_request,
        ChangeRequestTransition.SUPERSEDE,
        ReleaseEvent.SUPERSEDED,
        by=by,
        by_request=newer,
    )
    return True


@governed(Safeguard.SYSTEM_ONLY)
def recheck_before_start(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation | None = None, *, by: User
) -> bool:
    """Run the pre-deployment check on a queued, locked change request.

    Returns whether the request is still approved for the current statement and may start. Otherwise
    it was moved back or superseded, and the caller must not deploy it.
    """
    # An evaluation would first invalidate its approvals, and ask for new ones.
    if not change_request.is_report_only and _supersede_if_obsolete(change_request, by=by):
        return False
    evaluation = apply_evaluation(
        change_request, by=by, why="its deployment was about to start", evaluation=evaluation
    )
    if change_request.report_only:
        return True
    if change_request.state != ChangeRequestState.QUEUED:
        return False
    newer = _find_newer_superset(change_request) if _allows_superseding(evaluation) else None
    if newer is None:
        return True
    apply_transition(
        change_request,
        ChangeRequestTransition.SUPERSEDE,
        ReleaseEvent.SUPERSEDED,
        by=by,
        by_request=f"CR-{newer}",
    )
    return False


def _allows_superseding(evaluation: ChangeRequestEvaluation) -> bool:
    return evaluation.policy is not None and evaluation.policy.newer_supersedes


def _find_newer_superset(change_request: ChangeRequest) -> int | None:
    """Return a newer queued request that contains a version of every artifact in this one."""
    if has_own_settings(change_request) or changes_values(change_request):
        return None  # its values or commit would be lost
    queued = ChangeRequest.objects.queued().filter(
        environment=change_request.environment_id, number__gt=change_request.number
    )
    if change_request.kind != ChangeKind.PROMOTION:  # it was queued ahead of promotions on purpose
        queued = queued.exclude(kind=ChangeKind.PROMOTION)
    artifacts: dict[int, set[int]] = defaultdict(set)
    for number, artifact in queued.values_list(
        "number", "release__items__artifact_version__artifact"
    ):
        artifacts[number].add(artifact)
    items = change_request.release.items.values_list("artifact_version__artifact", flat=True)
    own_artifacts = set(items)
    return next(
        (
            number
            for number, other_artifacts in artifacts.items()
            if own_artifacts <= other_artifacts and not _is_late_build(number, change_request)
        ),
        None,
    )


def _is_late_build(number: int, change_request: ChangeRequest) -> bool:
    """Return whether a request that was submitted later promotes an earlier build."""
    other = ChangeRequest.objects.get(pk=number)
    return other.kind == ChangeKind.PROMOTION and has_earlier_build(
        other.release_id, change_request.release_id
    )
