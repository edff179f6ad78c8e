"""Create a release train from existing change requests, new ones, or both."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_fields
from catalog.errors import AlreadyExists, DomainError, InvalidInput, InvalidState, NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission
from common.governance import Safeguard, governed
from deployments.trains import transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import (
    MAX_BAKE_SECONDS,
    MAX_MEMBERS,
    MAX_STAGES,
    ReleaseTrain,
    TrainMember,
    TrainStage,
)
from deployments.trains.permissions import find_forbidden_requests
from releases.actions.submit import open_change_request
from releases.changes.lock_waiters import abort_for_waiters
from releases.changes.locking import lock_change_request
from releases.models import ChangeKind, ChangeRequest, Release
from releases.states import OPEN_STATES

_INTERRUPTED: Final = (
    "A rollback or other change needed one of the train's environments, so the train was not created. "
    "Try again, or use fewer change requests."
)


class NewRequest(NamedTuple):
    """A release to deploy. An open request for the same release and environment is reused."""

    release: Release
    environment: Environment


@dataclass(frozen=True, kw_only=True)
class StageSpec:
    """One stage of a new train. ``change_requests`` are the numbers of existing requests."""

    change_requests: Sequence[int] = ()
    new_requests: Sequence[NewRequest] = ()
    bake_seconds: int = 0


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def create_train(
    *,
    name: str,
    stages: Sequence[StageSpec],
    starts_at: datetime | None = None,
    reason: str = "",
    ticket: str = "",
    by: User,
) -> ReleaseTrain:
    """Create a running train. New requests are members from the transaction that submits them.

    Args:
        reason: for the new requests; the default is the train's name.
        ticket: for the new requests.

    Raises:
        InvalidInput: a field is invalid, or a request is unknown, hidden or listed twice.
        NotPermitted: the user neither submitted a request nor may deploy it.
        InvalidState: a request has started or ended, or is not a promotion.
        AlreadyExists: a request is in another train.
        Unavailable: other work needed one of the environments or requests meanwhile.
        DomainError: a new request cannot be submitted.
    """
    now = timezone.now()
    train = ReleaseTrain(
        name=name.strip(), starts_at=starts_at, state_since=now, checks_since=now, created_by=by
    )
    check_fields(train, "name")
    _check_size(stages)
    _check_visible([number for stage in stages for number in stage.change_requests], by)
    fields = {"reason": reason.strip() or train.name, "ticket": ticket}
    with abort_for_waiters(_INTERRUPTED) as check_waiters:
        _save(train, stages, fields, check_waiters)
    return train


def _save(
    train: ReleaseTrain,
    stages: Sequence[StageSpec],
    fields: dict[str, Any],
    check_waiters: Callable[[], None],
) -> None:
    by, starts_at = train.created_by, train.starts_at
    transitions.lock_environments(new.environment.pk for s in stages for new in s.new_requests)
    entries = [[(number, True) for number in spec.change_requests] for spec in stages]
    for spec, stage_entries in zip(stages, entries, strict=True):
        for new in spec.new_requests:
            check_waiters()
            stage_entries.append(_find_or_submit(new, fields, by))
    requests = _lock_requests([number for stage in entries for number, _ in stage], by)
    transitions.check_start_time(starts_at, requests.values())
    train.save()
    record(
        TrainEvent.CREATED,
        subject=train,
        by=by,
        private={"name": train.name},
        bake_seconds=[stage.bake_seconds for stage in stages],
        starts_at=starts_at.isoformat() if starts_at else None,
    )
    for position, (spec, stage_entries) in enumerate(zip(stages, entries, strict=True), start=1):
        stage = TrainStage.objects.create(
            train=train, position=position, bake_seconds=spec.bake_seconds
        )
        for number, is_adopted in stage_entries:
            check_waiters()
            transitions.add_member(stage, requests[number], is_adopted=is_adopted, by=by)


def _check_size(stages: Sequence[StageSpec]) -> None:
    sizes = [len(stage.change_requests) + len(stage.new_requests) for stage in stages]
    if not 0 < len(stages) <= MAX_STAGES:
        message = f"A train needs 1 to {MAX_STAGES} stages, but this one has {len(stages)}."
    elif not all(sizes):
        message = f"Stage {sizes.index(0) + 1} is empty. Add a change request or remove the stage."
    elif sum(sizes) > MAX_MEMBERS:
        message = f"A train can have {MAX_MEMBERS} change requests, but this one has {sum(sizes)}."
    elif not all(0 <= stage.bake_seconds <= MAX_BAKE_SECONDS for stage in stages):
        message = f"The bake time must be between 0 and {MAX_BAKE_SECONDS} seconds."
    else:
        return
    raise InvalidInput.for_field("stages", message)


def _check_visible(numbers: Sequence[int], user: User) -> None:
    visible = ChangeRequest.objects.visible_to(user).filter(pk__in=numbers)
    if missing := set(numbers) - set(visible.values_list("pk", flat=True)):
        raise InvalidInput.for_field(
            "stages", f"There is no change request CR-{min(missing)} that you have access to."
        )


def _find_or_submit(new: NewRequest, fields: dict[str, Any], user: User) -> tuple[int, bool]:
    """Return the request's number, and whether it was already open."""
    release, environment = new
    existing = ChangeRequest.objects.visible_to(user).open()
    base_id = release.base_id or release.pk
    same = Q(release=base_id) | Q(release__base=base_id)
    if request := existing.filter(same, environment=environment).first():
        return request.number, True
    try:
        return open_change_request(release, environment, by=user, **fields).number, False
    except NotPermitted:
        raise
    except DomainError as error:
        raise type(error)(
            f"Cannot submit {environment.project.slug} {release} to {environment}. {error.message}",
            extra=error.extra,
        ) from error


def _lock_requests(numbers: Sequence[int], user: User) -> dict[int, ChangeRequest]:
    """Lock the requests and check that each can join a train."""
    number, count = Counter(numbers).most_common(1)[0]
    if count > 1:
        raise InvalidInput.for_field("stages", f"CR-{number} is listed more than once.")
    requests = {number: lock_change_request(number) for number in sorted(numbers)}
    if forbidden := find_forbidden_requests(user, requests.values()):
        request = forbidden[0]
        raise NotPermitted(
            f"To add {request.label} to a release train, you must have submitted it or have "
            f"deploy permission in {request.project.slug} {request.environment}.",
            extra={"permission": Permission.DEPLOY.codename},
        )
    for request in requests.values():
        if request.kind != ChangeKind.PROMOTION:
            raise InvalidState(
                f"Cannot add {request.label} to a release train because only promotions can join. "
                "Rollbacks and emergency changes never wait for a train."
            )
        if request.report_only:
            raise InvalidState(
                f"Cannot add {request.label} to a release train because {request.environment.name} is "
                "report-only, so its deployments never wait."
            )
        if request.state not in OPEN_STATES:
            raise InvalidState(
                f"Cannot add {request.label} to a release train because it is "
                f"{request.get_state_display().lower()}. Only requests that have not started can join."
            )
    if taken := TrainMember.objects.filter(change_request__in=numbers).first():
        raise AlreadyExists(
            f"{taken} is already in release train {taken.train.label}. A change request can be in "
            "only one train. To move it, withdraw it and submit a new one.",
            extra={"change_request": taken.change_request_id, "release_train": taken.train_id},
        )
    return requests
