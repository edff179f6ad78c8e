"""Carry out a change request: the procedure around the executors.

Claim it (a short transaction), let the executor do what is not done yet (no transaction is open while
somebody outside is asked), bring it to an end (a short transaction). It may stop anywhere: the next
worker claims it when the lease has run out and goes on from the steps that are written down.

Each call is one short turn. A step that has to wait suspends the deployment until a timer or a watch event.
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
from deployments.executors.port import DefiniteNo, Done, Later, NoAnswer, Waits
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
    """Carry out the change request as far as it goes now; nothing to do is no error.

    Args:
        number: the change request's.
        worker: who does it, for people; each call has a lease of its own.

    Returns:
        When the deployment is resumed, if this call suspended it.
    """
    if not confirm(models_about_to_go(number)):
        return None  # another worker looks; the sweep comes again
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
        raise  # the lease runs out by itself, and the sweep finds the row
    except SoftTimeLimitExceeded:
        let_go(work)  # not an error of the target: another task goes on
        log.info("handed_on", change_request=number)
    except Exception as error:
        note_no_answer(work, why=f"Gatehouse stumbled over a {type(error).__name__}.")
        raise
    except BaseException:  # the worker is told to stop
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
    except NoAnswer as silence:
        note_no_answer(work, why=silence.sentence)
    return None


def _advance(work: Work) -> None:
    try:
        target = _target(work)
        ending = executor_of(target).advance(work)
        if isinstance(ending, Done):
            work.confirm()
    except (DefiniteNo, MayNotGoOn) as refusal:
        by_freeze = isinstance(refusal, StoppedByFreeze)
        begin_putting_back(work, why=refusal.sentence, by_freeze=by_freeze)
        _put_back(work)
        return
    match ending:
        case Done(what):
            finish(work, what=what)
        case Later(at):
            raise Suspended(at)
        case Waits():
            wait_for_word(work)


def _put_back(work: Work) -> None:
    try:
        refusals = executor_of(work.target).put_back(work) if work.steps else []
    except DefiniteNo as refusal:
        refusals = [refusal.sentence]
    fail(work, refusals=refusals)


def _target(work: Work) -> Target:
    try:
        return work.target
    except Target.DoesNotExist:
        raise DefiniteNo(
            f"{work.deployment.environment} has no target, so there is no way to reach it. Set how "
            "it is reached."
        ) from None
