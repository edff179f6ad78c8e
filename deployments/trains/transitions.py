"""Changes that several train actions share. They run in the action's transaction, with the train locked."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment, User, get_system_user
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import ReleaseTrain, TrainMember, TrainStage
from deployments.trains.permissions import require_operator
from deployments.trains.states import TrainState
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request, lock_change_requests
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import ChangeRequest
from releases.states import OPEN_STATES, ChangeRequestTransition
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.transitions import apply_transition


def lock_train_for(
    action: str, train: ReleaseTrain, states: Collection[TrainState], user: User
) -> tuple[ReleaseTrain, list[TrainMember]]:
    """Lock the train, authorize the user and check the state. Return the train and its members.

    Raises:
        NotPermitted: the user lacks permission over a member.
        InvalidState: the train is in none of the states.
    """
    train = lock_row(train)
    members = list(train.members.with_requests())
    require_operator(user, members)
    if train.state not in states:
        raise InvalidState(
            f"Cannot {action} release train {train.label} because its state is "
            f"{train.get_state_display().lower()}."
        )
    return train, members


def lock_environments(ids: Iterable[int]) -> None:
    """Lock the environments before any change request, as the start of a deployment does."""
    list(Environment.objects.select_for_update(no_key=True).filter(pk__in=list(ids)).order_by("pk"))


def lock_members(train: ReleaseTrain) -> None:
    """Lock all members' requests, before changing one of them or recording an event on it."""
    lock_change_requests(Q(pk__in=train.members.values("change_request")))


def set_state(
    train: ReleaseTrain, state: TrainState, event: TrainEvent, *, by: User, **data: Any
) -> None:
    """Save the train in the new state, record the event and re-evaluate the waiting members."""
    before = train.state
    train.state, train.state_since = state, timezone.now()
    train.save()
    record(event, subject=train, by=by, before=str(before), after=str(state), **data)
    reevaluate_members(train)


def stop(
    train: ReleaseTrain, state: TrainState, event: TrainEvent, failures: Mapping[TrainMember, str]
) -> None:
    """Stop the train or its rollback, and record each failure in its member's project."""
    system_user = get_system_user()
    set_state(train, state, event, by=system_user, outcome="failure")
    for member, why in failures.items():
        record(
            TrainEvent.MEMBER_FAILED,
            subject=member.change_request,
            by=system_user,
            outcome="failure",
            train=train.label,
            why=why,
        )


def reevaluate_members(train: ReleaseTrain) -> None:
    lock_members(train)
    mark_for_evaluation(Q(pk__in=train.members.values("change_request")))


def record_on_members(
    train: ReleaseTrain, members: Sequence[TrainMember], action: str, *, by: User
) -> None:
    """Record the action on each unfinished member, where the project's auditors can see it."""
    for member in members:
        if not member.change_request.is_final:
            record(
                TrainEvent.MEMBER_AFFECTED,
                subject=member.change_request,
                by=by,
                train=train.label,
                action=action,
            )


def store_problems(members: Iterable[TrainMember], problems: Mapping[TrainMember, str]) -> None:
    """Store the given problems and clear those of the other members."""
    for member in members:
        if member.problem != problems.get(member, ""):
            member.problem = problems.get(member, "")
            member.save(update_fields=["problem"])


def add_member(
    stage: TrainStage, change_request: ChangeRequest, *, is_adopted: bool = False, by: User
) -> None:
    """Add a locked request to the stage. If it was queued and has to wait, it leaves the queue."""
    TrainMember.objects.create(
        train=stage.train, stage=stage, change_request=change_request, is_adopted=is_adopted
    )
    record(
        TrainEvent.MEMBER_ADDED,
        subject=change_request,
        by=by,
        train=stage.train.label,
        stage=stage.position,
    )
    apply_evaluation(change_request, by=by, why="it was added to a release train")


def withdraw_waiting(
    train: ReleaseTrain, members: Iterable[TrainMember], *, comment: str, by: User
) -> None:
    """Withdraw the members that have not started, and refresh each member's change request."""
    lock_members(train)
    for member in sorted(members, key=lambda member: member.change_request_id):
        if member.change_request.state not in OPEN_STATES:
            continue
        request = member.change_request = lock_change_request(member.change_request_id)
        if request.state in OPEN_STATES:
            apply_transition(
                request,
                ChangeRequestTransition.WITHDRAW,
                ReleaseEvent.WITHDRAWN,
                by=by,
                private={"comment": comment},
            )


def check_start_time(starts_at: datetime | None, requests: Iterable[ChangeRequest]) -> None:
    """Reject a start time that has passed, or by which a waiting request will have expired."""
    if starts_at is None:
        return
    if starts_at <= timezone.now():
        raise InvalidInput.for_field("starts_at", "The start time must be in the future.")
    for request in requests:
        if request.state in OPEN_STATES and request.expires_at and request.expires_at <= starts_at:
            raise InvalidInput.for_field(
                "starts_at",
                f"{request.label} expires on {request.expires_at:%Y-%m-%d %H:%M} UTC. Choose an "
                "earlier start time.",
            )
