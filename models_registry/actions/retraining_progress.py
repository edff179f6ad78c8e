"""Record a retraining request's progress before and after each call to the training tool.

The request row is the job (docs/adr/0006). ``called_at`` is committed before any call that may
start a run, so a worker that takes over after a crash knows that a run may exist.

Functions that take ``holder`` raise ``LeaseLost`` if another worker has the lease or the request
has ended.
"""

from datetime import datetime, timedelta
from typing import Final

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.integrity.restores import get_restore_blocker
from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from common.leases import Lease
from common.retries import backoff
from common.triggers.base import RunPhase, RunRef, RunStatus
from models_registry.audit_events import RetrainingEvent
from models_registry.models import RetrainingRequest
from models_registry.retraining.rules import (
    apply_retraining_transition,
    lock_leased_retraining,
    lock_retraining_requests,
)
from models_registry.states import RetrainingState, RetrainingTransition

MAX_BACKOFF_SECONDS = 600
MAX_RETRY_AFTER_SECONDS = 24 * 3600
"""Upper limit, in seconds, on a retry delay that the tool requests."""
MAX_MESSAGE_LENGTH = 2000
MAX_RUN_ID_LENGTH = 250
_PROGRESS_FIELDS: Final = (
    "called_at", "tries", "sentence", "run_id", "run_url", "lease_holder", "try_at",
)  # fmt: skip
"""Fields saved without an audit event. The database rejects any write to ``state`` without an event."""


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_retraining(request_id: int, *, holder: str) -> RetrainingRequest | None:
    """Lease a request, or return None if it is not due."""
    row = (
        lock_retraining_requests()
        .filter(pk=request_id, try_at__lte=timezone.now(), expires_at__gt=timezone.now())
        .exclude(state=RetrainingState.UNCLEAR)
        .first()
    )
    if row is None or not row.is_open or get_restore_blocker():
        return None
    _lease(row).acquire(holder)
    return row


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_call_attempt(request: RetrainingRequest, *, holder: str) -> None:
    """Record that the tool is about to be called, and renew the lease."""
    row = lock_leased_retraining(request.pk, holder)
    _lease(row).renew(called_at=timezone.now())
    request.called_at = row.called_at


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_run_started(
    request: RetrainingRequest, begun: RunRef, *, looks: bool, holder: str
) -> None:
    """Record that the tool accepted the request."""
    row = lock_leased_retraining(request.pk, holder)
    apply_retraining_transition(row, RetrainingTransition.TRIGGER)
    row.triggered_at, row.sentence, row.tries = timezone.now(), "", 0
    _set_run_fields(row, begun)
    _release_lease(row, settings.RETRAINING_LOOK_SECONDS if looks else None)
    row.save()
    record(
        RetrainingEvent.TRIGGERED,
        subject=row,
        by=get_system_user(),
        tool=row.trigger.tool,
        run=row.run_id or "an unnamed run",
        own_id=row.own_id,
        url=row.run_url,
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_run_status(
    request: RetrainingRequest, seen: RunStatus, *, looks: bool, holder: str
) -> None:
    """Record the run's status. A failed run ends the request."""
    row = lock_leased_retraining(request.pk, holder)
    previous_state = row.state
    if seen.phase == RunPhase.FAILED:
        _fail(row, seen.sentence)
        return
    if seen.phase != RunPhase.WAITING and previous_state == RetrainingState.TRIGGERED:
        apply_retraining_transition(row, RetrainingTransition.RUN)
    row.sentence = seen.sentence[:MAX_MESSAGE_LENGTH]
    if seen.phase == RunPhase.SUCCEEDED:
        row.sentence += " Waiting for the new version to appear in the registry."
    row.tries = 0
    _set_run_fields(row, seen.run_ref)
    _release_lease(row, settings.RETRAINING_LOOK_SECONDS if looks else None)
    row.save(update_fields=_PROGRESS_FIELDS if row.state == previous_state else None)
    if row.state != previous_state:
        tool = row.trigger.tool
        record(
            RetrainingEvent.RUNNING, subject=row, by=get_system_user(), tool=tool, run=row.run_id
        )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_failed_attempt(
    request: RetrainingRequest,
    sentence: str,
    *,
    wait: float = 0.0,
    is_unsent: bool = False,
    holder: str,
) -> None:
    """Schedule a retry with exponential backoff.

    Args:
        wait: Minimum delay that the tool requested, in seconds.
        is_unsent: Whether the call definitely started no run.
    """
    row = lock_leased_retraining(request.pk, holder)
    row.tries += 1
    row.sentence = sentence[:MAX_MESSAGE_LENGTH]
    if is_unsent and row.triggered_at is None:
        row.called_at = None
    delay = backoff(
        row.tries, initial=settings.RETRAINING_RETRY_SECONDS, maximum=MAX_BACKOFF_SECONDS
    )
    _release_lease(row, max(delay, wait))
    row.save(update_fields=_PROGRESS_FIELDS)
    if row.tries == 1:
        record(
            RetrainingEvent.NO_ANSWER,
            subject=row,
            by=get_system_user(),
            outcome="error",
            tool=row.trigger.tool,
            why=row.sentence,
        )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def postpone_retraining(
    request: RetrainingRequest, sentence: str, *, until: datetime, holder: str
) -> None:
    """Release the lease until ``until``, because a new run may not be visible immediately."""
    row = lock_leased_retraining(request.pk, holder)
    _lease(row).release(min(until, row.expires_at), sentence=sentence[:MAX_MESSAGE_LENGTH])


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def mark_start_unknown(request: RetrainingRequest, sentence: str, *, holder: str) -> None:
    """Require manual verification, because the tool cannot confirm whether a run started."""
    row = lock_leased_retraining(request.pk, holder)
    apply_retraining_transition(row, RetrainingTransition.DOUBT)
    row.sentence = sentence[:MAX_MESSAGE_LENGTH]
    row.save()
    record(
        RetrainingEvent.UNCLEAR,
        subject=row,
        by=get_system_user(),
        outcome="error",
        why=row.sentence,
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def fail_retraining(
    request: RetrainingRequest, sentence: str, *, is_unsent: bool = True, holder: str
) -> None:
    """Fail a request that the tool rejected.

    Args:
        is_unsent: Whether no run was started, in which case no cooldown applies.
    """
    row = lock_leased_retraining(request.pk, holder)
    if is_unsent:
        row.called_at = None
    _fail(row, sentence)


def _fail(row: RetrainingRequest, message: str) -> None:
    apply_retraining_transition(row, RetrainingTransition.FAIL)
    row.sentence = message[:MAX_MESSAGE_LENGTH]
    row.save()
    record(
        RetrainingEvent.FAILED,
        subject=row,
        by=get_system_user(),
        outcome="failure",
        why=row.sentence,
    )


def _set_run_fields(row: RetrainingRequest, run: RunRef) -> None:
    row.run_id = run.run_id[:MAX_RUN_ID_LENGTH]
    row.run_url = run.url or (row.run_url if run.run_id else "")


def _lease(row: RetrainingRequest) -> Lease[RetrainingRequest]:
    return Lease(row, timedelta(seconds=settings.RETRAINING_LEASE_SECONDS), expiry_field="try_at")


def _release_lease(row: RetrainingRequest, seconds: float | None) -> None:
    row.lease_holder = ""
    row.try_at = (
        row.expires_at if seconds is None else min(_seconds_from_now(seconds), row.expires_at)
    )


def _seconds_from_now(seconds: float) -> datetime:
    return timezone.now() + timedelta(seconds=min(seconds, MAX_RETRY_AFTER_SECONDS))
