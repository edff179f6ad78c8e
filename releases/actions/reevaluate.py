"""Evaluate an open change request again: evidence, policy, target, people or the clock may have changed."""

from collections import defaultdict
from datetime import datetime, timedelta

from django.db import transaction
from django.utils import timezone

from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.baselines.effective import effective_policy
from releases.clearance.tracking import refresh_clearance
from releases.evaluation import Evaluation
from releases.history.superseding import find_superseding
from releases.locking import lock_change_request
from releases.models import ChangeKind, ChangeRequest
from releases.progress import move
from releases.settling import settle
from releases.states import CHECKED_AGAIN, OPEN, ChangeRequestState, Verb


@transaction.atomic(durable=True)
def reevaluate(
    number: int, *, why: str = "something it depends on changed", by: User
) -> ChangeRequest:
    """Bring the change request up to date; expire it when its time has run out.

    Never moves one that has started or ended. Safe to repeat.
    """
    change_request = lock_change_request(number)
    if change_request.state not in OPEN:
        refresh_clearance(change_request)
        return change_request
    now = timezone.now()
    if change_request.expires_at and change_request.expires_at <= now:
        move(change_request, Verb.EXPIRE, ReleaseEvent.EXPIRED, by=by)
        return change_request
    if _missed_its_start(change_request, now, by=by) or _is_overtaken(change_request, by=by):
        return change_request
    if change_request.state in CHECKED_AGAIN:
        settle(change_request, by=by, why=why)
    return change_request


def _missed_its_start(change_request: ChangeRequest, now: datetime, *, by: User) -> bool:
    """Expire an approved request that should have begun long ago, if the policy does not make up for it."""
    planned = change_request.held_until
    if change_request.state != ChangeRequestState.SCHEDULED or planned is None or planned >= now:
        return False
    policy = effective_policy(change_request.environment).policy
    hours = policy.missed_start_hours if policy else None
    if hours is None or now - planned <= timedelta(hours=hours):
        return False
    move(
        change_request,
        Verb.EXPIRE,
        ReleaseEvent.START_MISSED,
        by=by,
        planned=f"{planned:%Y-%m-%d %H:%M} UTC",
        hours=hours,
    )
    return True


def _is_overtaken(change_request: ChangeRequest, *, by: User) -> bool:
    """Let the way back that nobody asked for give way to what people have put there since."""
    newer = find_superseding(change_request)
    if newer is None:
        return False
    move(change_request, Verb.SUPERSEDE, ReleaseEvent.SUPERSEDED, by=by, by_request=newer)
    return True


def still_stands(
    change_request: ChangeRequest, evaluation: Evaluation | None = None, *, by: User
) -> Evaluation | None:
    """Check a queued, locked change request once more before it begins.

    Returns None when it is approved for exactly what is there now and may begin; otherwise the
    evaluation that has just moved it back, or let it give way, and the caller must leave it alone.
    """
    evaluation = settle(change_request, by=by, why="it was about to begin", evaluation=evaluation)
    if _is_overtaken(change_request, by=by) or change_request.state != ChangeRequestState.QUEUED:
        return evaluation
    newer = _newer_with_all_of(change_request) if _gives_way(evaluation) else None
    if newer is None:
        return None
    move(change_request, Verb.SUPERSEDE, ReleaseEvent.SUPERSEDED, by=by, by_request=f"CR-{newer}")
    return evaluation


def _gives_way(evaluation: Evaluation) -> bool:
    return evaluation.policy is not None and evaluation.policy.newer_supersedes


def _newer_with_all_of(change_request: ChangeRequest) -> int | None:
    """Return a newer request that may begin there as well and has a version of every artifact of this one."""
    queued = ChangeRequest.objects.waiting_for_carry_out().filter(
        environment=change_request.environment_id, number__gt=change_request.number
    )
    if change_request.kind != ChangeKind.PROMOTION:  # it went ahead of the promotions on purpose
        queued = queued.exclude(kind=ChangeKind.PROMOTION)
    artifacts: dict[int, set[int]] = defaultdict(set)
    for number, artifact in queued.values_list(
        "number", "release__items__artifact_version__artifact"
    ):
        artifacts[number].add(artifact)
    items = change_request.release.items.values_list("artifact_version__artifact", flat=True)
    ours = set(items)
    return next((number for number, theirs in artifacts.items() if ours <= theirs), None)
