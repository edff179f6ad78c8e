"""Pause, resume, reschedule, cancel or roll back a train. Each needs permission over every member."""

from datetime import UTC, datetime

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_reason, check_text
from catalog.errors import InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, Safeguard, governed
from deployments.trains import checks, transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.kept_members import existed_before
from deployments.trains.models import MAX_REASON_LENGTH, ReleaseTrain
from deployments.trains.rollback import continue_rollback
from deployments.trains.states import (
    FAILED_MEMBER_STATES,
    FORWARD_STATES,
    ROLLBACK_START_STATES,
    TrainState,
)
from releases.changes.lock_waiters import mark_as_urgent
from releases.states import ChangeRequestState


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def pause_train(train: ReleaseTrain, *, reason: str = "", by: User) -> ReleaseTrain:
    """Hold the members that have not started. Deployments in progress continue."""
    train, members = transitions.lock_train_for("pause", train, [TrainState.RUNNING], by)
    private = _clean_reason(reason)
    transitions.set_state(train, TrainState.PAUSED, TrainEvent.PAUSED, by=by, private=private)
    transitions.record_on_members(train, members, "paused", by=by)
    return train


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def resume_train(train: ReleaseTrain, *, reason: str = "", by: User) -> ReleaseTrain:
    """Continue a paused or stopped train. After a stop, the current stage's bake time restarts.

    Raises:
        InvalidState: a member still fails a check.
    """
    states = [TrainState.PAUSED, TrainState.STOPPED]
    train, members = transitions.lock_train_for("resume", train, states, by)
    private = _clean_reason(reason)
    if train.state == TrainState.STOPPED:
        train.checks_since = timezone.now()
        train.stages.filter(passed_at=None).update(bake_started_at=None)
    if failures := checks.find_failures(train, members):
        problems = " ".join(f"{member}: {why}" for member, why in failures.items())
        raise InvalidState(
            f"Cannot resume release train {train.label}. {problems} Retry or skip the change "
            "request, or roll back the train."
        )
    transitions.store_problems(members, checks.find_unknowns(members))
    transitions.set_state(train, TrainState.RUNNING, TrainEvent.RESUMED, by=by, private=private)
    transitions.record_on_members(train, members, "resumed", by=by)
    return train


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def reschedule_train(train: ReleaseTrain, *, starts_at: datetime | None, by: User) -> ReleaseTrain:
    """Set the earliest start of the waiting members. Their own start times and approvals stay valid."""
    train, members = transitions.lock_train_for("reschedule", train, FORWARD_STATES, by)
    transitions.check_start_time(starts_at, [member.change_request for member in members])
    train.starts_at = starts_at
    train.save(update_fields=["starts_at"])
    start = f"on {starts_at.astimezone(UTC):%Y-%m-%d %H:%M} UTC" if starts_at else "immediately"
    record(TrainEvent.RESCHEDULED, subject=train, by=by, start=start)
    transitions.reevaluate_members(train)
    transitions.record_on_members(train, members, "rescheduled", by=by)
    return train


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def cancel_train(
    train: ReleaseTrain, *, reason: str = "", keep_existing: bool = False, by: User
) -> ReleaseTrain:
    """End the train and withdraw the members that have not started. Deployed members stay deployed.

    Args:
        keep_existing: keep the requests that were open before the train. They wait for ``start_member``.
    """
    states = [*FORWARD_STATES, TrainState.ROLLING_BACK, TrainState.ROLLBACK_STOPPED]
    train, members = transitions.lock_train_for("cancel", train, states, by)
    private = _clean_reason(reason)
    comment = f"Release train {train.label} was canceled. {private['reason']}".strip()
    kept = [member for member in members if keep_existing and existed_before(train, member)]
    transitions.withdraw_waiting(
        train, (m for m in members if m not in kept), comment=comment, by=by
    )
    transitions.set_state(train, TrainState.CANCELED, TrainEvent.CANCELED, by=by, private=private)
    transitions.record_on_members(train, kept, "canceled", by=by)
    return train


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def roll_back_train(train: ReleaseTrain, *, reason: str, by: User) -> ReleaseTrain:
    """Withdraw the waiting members and request rollbacks in the user's name, last stage first.

    Raises:
        NotPermitted: the user may not submit a rollback for a deployed member.
        InvalidState: no member has started.
    """
    mark_as_urgent()
    train, members = transitions.lock_train_for("roll back", train, ROLLBACK_START_STATES, by)
    transitions.lock_environments(member.change_request.environment_id for member in members)
    for member in members:
        request = member.change_request
        if request.state == ChangeRequestState.DEPLOYED and not request.environment.retired_at:
            require_permission(Permission.SUBMIT_CHANGE, by, request.environment)
    train.rollback_by, train.confirmation_ids = by, list(by.confirmation_ids)
    train.rollback_reason = check_reason(
        reason, required_message="Enter a reason for the rollback.", max_length=MAX_REASON_LENGTH
    )
    if not train.members.filter(change_request__deployments__isnull=False).exists():
        raise InvalidState(
            f"Cannot roll back release train {train.label} because nothing has been deployed. "
            "Cancel it instead."
        )
    comment = f"Release train {train.label} is being rolled back."
    transitions.withdraw_waiting(train, members, comment=comment, by=by)
    train.members.filter(
        rollback__state__in=FAILED_MEMBER_STATES, rollback__deployed_at=None
    ).update(rollback=None)
    train.members.update(problem="")
    private = {"reason": train.rollback_reason}
    transitions.set_state(
        train, TrainState.ROLLING_BACK, TrainEvent.ROLLBACK_STARTED, by=by, private=private
    )
    continue_rollback(train, list(train.members.with_requests()), by)
    return train


def _clean_reason(reason: str) -> dict[str, str]:
    return {"reason": check_text("reason", reason, max_length=MAX_REASON_LENGTH).strip()}
