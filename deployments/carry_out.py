"""Deploy a change request by driving its executor.

A worker claims the request in a short transaction, runs the remaining steps with no transaction
open during external calls, and ends the deployment in another short transaction. If the worker
dies, another one claims the deployment when the lease expires and continues from the stored steps.

Each call is one short turn. A step that has to wait suspends the deployment until a timer or a
watch event.
"""

from datetime import datetime

import structlog
from celery.exceptions import SoftTimeLimitExceeded
from django.db import DatabaseError, InterfaceError

from common.leases import LeaseLost
from deployments.actions.begin_putting_back import begin_putting_back
from deployments.actions.claim import claim
from deployments.actions.come_back_later import come_back_later
from deployments.actions.fail import end_as_errored, fail
from deployments.actions.finish import finish
from deployments.actions.let_go import let_go
from deployments.actions.note_no_answer import note_no_answer
from deployments.actions.wait_for_word import wait_for_word
from deployments.executors.port import Done, Later, PermanentError, TransientError, Waits
from deployments.executors.registry import executor_of
from deployments.executors.work import (
    MayNotGoOn,
    OutcomeUnknown,
    StoppedByFreeze,
    Suspended,
    Work,
)
from deployments.models import Deployment, Target
from deployments.queue import models_about_to_go
from models_registry.last_look import confirm

log = structlog.get_logger(__name__)


def carry_out(number: int, *, worker: str) -> datetime | None:
    """Advance the change request's deployment as far as possible. Does nothing if no work is due.

    Args:
        number: the change request number.
        worker: the worker's display name. Each call gets its own lease.

    Returns:
        The time at which the deployment resumes, if this call suspended it.
    """
    if not confirm(models_about_to_go(number)):
        return None  # another worker is checking the models; the sweep retries
    is_resumed = Deployment.objects.unfinished().filter(change_request=number).exists()
    work = claim(number, worker=worker)
    if work is None:
        return None
    work.is_resumed = is_resumed
    try:
        return _take_turn(work)
    except LeaseLost as lost:
        log.info("lease_lost", change_request=number, reason=str(lost))
    except (DatabaseError, InterfaceError):
        raise  # the lease expires and the sweep picks up the deployment
    except SoftTimeLimitExceeded:
        let_go(work)  # not a target error: another task continues
        log.info("handed_on", change_request=number)
    except Exception as error:
        note_no_answer(work, why=f"An internal error occurred ({type(error).__name__}).")
        raise
    except BaseException:  # the worker is shutting down
        let_go(work)
        raise
    return None


def _take_turn(work: Work) -> datetime | None:
    try:
        if work.deployment.reason:
            _put_back(work)
        else:
            _advance(work)
    except Suspended as suspended:
        come_back_later(work, suspended.resume_at)
        return suspended.resume_at
    except OutcomeUnknown as unknown:
        end_as_errored(work, why=str(unknown))
    except TransientError as error:
        note_no_answer(work, why=error.sentence)
    return None


def _advance(work: Work) -> None:
    try:
        target = _target(work)
        outcome = executor_of(target).advance(work)
        if isinstance(outcome, Done):
            work.confirm()
    except (PermanentError, MayNotGoOn) as error:
        by_freeze = isinstance(error, StoppedByFreeze)
        begin_putting_back(work, why=error.sentence, by_freeze=by_freeze)
        _put_back(work)
        return
    match outcome:
        case Done(summary):
            finish(work, what=summary)
        case Later(at):
            raise Suspended(at)
        case Waits():
            wait_for_word(work)


def _put_back(work: Work) -> None:
    try:
        rollback_errors = executor_of(work.target).put_back(work) if work.steps else []
    except PermanentError as error:
        rollback_errors = [error.sentence]
    fail(work, refusals=rollback_errors)


def _target(work: Work) -> Target:
    try:
        return work.target
    except Target.DoesNotExist:
        raise PermanentError(
            f"{work.deployment.environment} has no deployment target. Configure one in the "
            "environment's settings."
        ) from None
