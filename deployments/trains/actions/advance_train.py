"""Check a train's members, and pass its current stage, stop it or continue its rollback."""

from collections.abc import Sequence
from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from deployments.trains import checks, transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import ReleaseTrain, TrainMember, TrainStage
from deployments.trains.rollback import continue_rollback
from deployments.trains.states import MONITORED_STATES, TrainState
from releases.states import ChangeRequestState


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def advance_train(train_id: int) -> None:
    """Take the steps that are due. Idempotent; all progress is in the database."""
    trains = ReleaseTrain.objects.select_for_update(no_key=True, skip_locked=True)
    train = trains.filter(pk=train_id, state__in=MONITORED_STATES).first()
    if train is None:
        return
    members = list(train.members.with_requests().annotate(has_open_finding=checks.HAS_OPEN_FINDING))
    if train.rollback_by is not None:
        train.rollback_by.confirmation_ids = train.confirmation_ids
        continue_rollback(train, members, train.rollback_by)
    elif failures := checks.find_failures(train, members):
        transitions.store_problems(members, failures)
        transitions.stop(train, TrainState.STOPPED, TrainEvent.STOPPED, failures)
    else:
        unknowns = checks.find_unknowns(members)
        transitions.store_problems(members, unknowns)
        _advance_stage(train, members, is_healthy=not unknowns)


def _advance_stage(
    train: ReleaseTrain, members: Sequence[TrainMember], *, is_healthy: bool
) -> None:
    stage, *later = train.stages.filter(passed_at=None)
    active = [member for member in members if member.stage_id == stage.pk and not member.is_skipped]
    _track_block(train, stage, is_blocked=checks.is_blocked(stage, members))
    if not _bake(stage, active, is_healthy=is_healthy) or train.state == TrainState.PAUSED:
        return
    system_user = get_system_user()
    stage.passed_at = timezone.now()
    stage.save(update_fields=["passed_at"])
    record(TrainEvent.STAGE_PASSED, subject=train, by=system_user, stage=stage.position)
    if later:
        transitions.reevaluate_members(train)
    else:
        transitions.set_state(train, TrainState.COMPLETED, TrainEvent.COMPLETED, by=system_user)


def _track_block(train: ReleaseTrain, stage: TrainStage, *, is_blocked: bool) -> None:
    """Record one event each time that the running train becomes blocked."""
    if is_blocked and train.blocked_since is None and train.state == TrainState.RUNNING:
        train.blocked_since = timezone.now()
        train.save(update_fields=["blocked_since"])
        record(TrainEvent.BLOCKED, subject=train, by=get_system_user(), stage=stage.position)
    elif not is_blocked and train.blocked_since is not None:
        train.blocked_since = None
        train.save(update_fields=["blocked_since"])


def _bake(stage: TrainStage, members: Sequence[TrainMember], *, is_healthy: bool) -> bool:
    """Start, restart or reset the stage's bake time. Return whether it has elapsed."""
    now, started_at = timezone.now(), stage.bake_started_at
    states = {member.change_request.state for member in members}
    if not is_healthy or states - {ChangeRequestState.DEPLOYED}:
        started_at = None
    elif started_at is None or checks.has_observation_gap(members, started_at):
        started_at = now
    if started_at != stage.bake_started_at:
        stage.bake_started_at = started_at
        stage.save(update_fields=["bake_started_at"])
    bake_time = timedelta(seconds=stage.bake_seconds if members else 0)
    return started_at is not None and now >= started_at + bake_time
