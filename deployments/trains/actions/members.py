"""Skip, retry or start one member.

Skipping and retrying need permission over every member, because later stages depend on it.
"""

from collections.abc import Sequence

from django.db import transaction

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import InvalidState, NotFound
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, Safeguard, governed
from deployments.trains import transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.kept_members import find_unfinished_stage, is_kept
from deployments.trains.models import ReleaseTrain, TrainMember
from deployments.trains.states import FAILED_MEMBER_STATES, FORWARD_STATES, TrainState
from releases.actions.submit import open_change_request
from releases.states import OPEN_STATES, STARTED_STATES


def can_skip(train: ReleaseTrain, member: TrainMember) -> bool:
    """Return whether the member is waiting or has a problem that the train can continue without."""
    if train.state == TrainState.ROLLBACK_STOPPED:
        return bool(member.problem)
    state = member.change_request.state
    is_skippable = state in OPEN_STATES | FAILED_MEMBER_STATES or bool(member.problem)
    is_pending = train.state in FORWARD_STATES and not member.is_skipped
    return is_pending and is_skippable and state not in STARTED_STATES


def can_retry(train: ReleaseTrain, member: TrainMember) -> bool:
    has_failed = member.change_request.state in FAILED_MEMBER_STATES
    return train.state in FORWARD_STATES and has_failed and not member.is_skipped


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def skip_member(train: ReleaseTrain, *, change_request: int, by: User) -> ReleaseTrain:
    """Let the train or its rollback continue without the member. A waiting member is withdrawn.

    A stopped train stays stopped until it is resumed.
    """
    states = [*FORWARD_STATES, TrainState.ROLLBACK_STOPPED]
    train, members = transitions.lock_train_for("change", train, states, by)
    member = _get_member(train, members, change_request)
    is_allowed = can_skip(train, member)
    if is_allowed:
        comment = f"Skipped in release train {train.label}."
        transitions.withdraw_waiting(train, [member], comment=comment, by=by)
    if not is_allowed or not member.change_request.is_final:  # it may have started just now
        raise InvalidState(
            f"Cannot skip {member}. Only a change request that is waiting or blocks the train can "
            "be skipped."
        )
    _mark_skipped(train, member, by)
    transitions.reevaluate_members(train)
    return train


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def retry_member(train: ReleaseTrain, *, change_request: int, by: User) -> ReleaseTrain:
    """Replace a member that ended with a new request for the same release, which needs new approvals."""
    train, members = transitions.lock_train_for("change", train, FORWARD_STATES, by)
    member = _get_member(train, members, change_request)
    failed, stage = member.change_request, member.stage
    if not can_retry(train, member):
        raise InvalidState(
            f"Cannot retry {member}. Only a change request that ended without being deployed, or was "
            "rolled back, can be retried, and only once."
        )
    transitions.lock_environments([failed.environment_id])
    transitions.lock_members(train)
    request = open_change_request(
        failed.release,
        failed.environment,
        reason=f"Retry of {failed.label} in release train {train.label} ({train.name}).",
        ticket=failed.ticket,
        by=by,
    )
    _mark_skipped(train, member, by)
    stage.bake_started_at = stage.passed_at = None
    stage.save(update_fields=["bake_started_at", "passed_at"])
    record(TrainEvent.STAGE_REOPENED, subject=train, by=by, stage=stage.position)
    transitions.add_member(stage, request, by=by)
    transitions.reevaluate_members(train)
    return train


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def start_member(train: ReleaseTrain, *, change_request: int, by: User) -> ReleaseTrain:
    """Stop holding a request that a canceled train kept. Its gates, approvals and calendar still apply.

    Raises:
        NotPermitted: the user may not deploy to the request's environment.
        InvalidState: the request was not kept, or an earlier stage has not finished.
    """
    train = lock_row(train)
    visible = list(train.members.visible_to(by).with_requests())
    member = _get_member(train, visible, change_request)
    require_permission(Permission.DEPLOY, by, member.change_request.environment)
    if not is_kept(train, member):
        raise InvalidState(
            f"Cannot start {member}. Only a change request that was kept when its train was canceled "
            "can be started, and only once."
        )
    if position := find_unfinished_stage(member, list(train.members.with_requests())):
        raise InvalidState(
            f"Cannot start {member} before stage {position} of release train {train.label} is deployed "
            "and has passed its bake time. Start or withdraw that stage's change requests first."
        )
    transitions.lock_members(train)
    member.is_started = True
    member.save(update_fields=["is_started"])
    record(TrainEvent.MEMBER_STARTED, subject=member.change_request, by=by, train=train.label)
    transitions.reevaluate_members(train)
    return train


def _get_member(train: ReleaseTrain, members: Sequence[TrainMember], number: int) -> TrainMember:
    for member in members:
        if member.change_request_id == number:
            return member
    raise NotFound(f"CR-{number} is not in release train {train.label}.")


def _mark_skipped(train: ReleaseTrain, member: TrainMember, user: User) -> None:
    if train.state == TrainState.ROLLBACK_STOPPED:
        member.is_rollback_skipped = True
    else:
        member.is_skipped = True
    member.problem = ""
    member.save()
    record(
        TrainEvent.MEMBER_SKIPPED,
        subject=member.change_request,
        by=user,
        train=train.label,
        in_rollback=member.is_rollback_skipped,
    )
