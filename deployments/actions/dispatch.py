"""Get a pipeline run for a queued request: start it through the trigger, or ask people to.

Starting grants nothing, because the run asks the gate for clearance. The actions that take a
``Dispatch`` raise ``LeaseLost`` if another worker has taken it over.
"""

from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import InvalidState
from catalog.models import User, get_system_user
from catalog.permissions import Permission, has_permission, require_permission
from catalog.templatetags.ui import duration
from catalog.workers.enqueue import enqueue_task
from common.governance import Safeguard, governed
from common.leases import Lease, generate_holder_name
from common.retries import backoff
from common.triggers.base import RunRef, TriggerError
from deployments.actions.claim import lock_for_deployment_start
from deployments.audit_events import DeploymentEvent
from deployments.executors.pipeline.trigger import get_trigger
from deployments.executors.work import sanitize_message
from deployments.lifecycle.dispatch_queue import (
    DISPATCH_TASK,
    find_due_dispatches,
    is_outdated,
)
from deployments.lifecycle.manual_runs import find_assignees, find_manual_run_url
from deployments.lifecycle.outage_holds import OutageHold, find_hold
from deployments.lifecycle.pipeline_runs import record_waiting_run
from deployments.models import Dispatch
from releases.changes.locking import lock_change_request
from releases.changes.queue import enqueue_reevaluation
from releases.clearance.check import check_clearance
from releases.clearance.pipeline_start import DispatchState
from releases.history.superseding import find_superseding_request
from releases.models import ChangeRequest
from releases.states import ChangeRequestState

POLL_SECONDS: Final = 10
MAX_BACKOFF_SECONDS: Final = 60
RETRY_PERMISSIONS: Final = (Permission.SUBMIT_CHANGE, Permission.APPROVE_CHANGE, Permission.DEPLOY)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_dispatch(number: int, *, worker: str) -> Dispatch | None:
    """Lease the request's dispatch if the CI system has to be called now."""
    request = lock_for_deployment_start(number)
    if request is None or number not in find_due_dispatches(environment=request.environment_id):
        return None
    trigger = get_trigger(request.environment.target)
    dispatch: Dispatch | None = getattr(request, "dispatch", None)
    if not (trigger and dispatch and dispatch.state == DispatchState.STARTED) and not _is_cleared(
        request
    ):
        return None
    if trigger and (hold := find_hold(request, dispatch)):
        _hold(request, hold)
        return None
    if not trigger or not dispatch or dispatch.needs_person:
        dispatch = _reset(request)
    if trigger is None:
        dispatch.url = find_manual_run_url(request)
        _assign(dispatch, DispatchState.MANUAL)
        record(
            DeploymentEvent.PIPELINE_RUN_NEEDED,
            subject=request,
            by=get_system_user(),
            url=dispatch.url,
        )
        return None
    _lease(dispatch).acquire(generate_holder_name(worker))
    return dispatch


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_dispatch_call(dispatch: Dispatch) -> None:
    """Record that the CI system is about to be called."""
    _lease(dispatch).renew(called_at=timezone.now())


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_dispatched_run(dispatch: Dispatch, run: RunRef, *, tool: str, status: str) -> None:
    """Record that the run exists and has not ended."""
    request, is_new = _lock(dispatch), dispatch.state != DispatchState.STARTED
    dispatch.state, dispatch.detail, dispatch.tries = DispatchState.STARTED, status, 0
    dispatch.run_id, dispatch.url = run.run_id[:250], run.url or dispatch.url
    if is_new:
        record(
            DeploymentEvent.PIPELINE_STARTED,
            subject=request,
            by=get_system_user(),
            tool=tool,
            url=dispatch.url,
        )
    _continue_later(dispatch, POLL_SECONDS)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_dispatch_error(dispatch: Dispatch, error: TriggerError, *, is_final: bool) -> None:
    """Try again later, or give up."""
    _lock(dispatch)
    dispatch.detail, dispatch.tries = sanitize_message(error.sentence), dispatch.tries + 1
    if error.is_unsent:
        dispatch.called_at = None
    if is_final:
        _give_up(dispatch)
    else:
        _continue_later(
            dispatch,
            max(error.wait, backoff(dispatch.tries, initial=5, maximum=MAX_BACKOFF_SECONDS)),
        )


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def retry_dispatch(number: int, *, by: User) -> None:
    """Start the deployment job again after a failed start.

    Raises:
        NotPermitted: ``by`` can neither submit, approve nor deploy changes in the environment.
        InvalidState: the start has not failed.
    """
    request = lock_change_request(number)
    held = (row for row in RETRY_PERMISSIONS if has_permission(by, row, request.environment))
    require_permission(next(held, Permission.SUBMIT_CHANGE), by, request.environment)
    has_failed = Dispatch.objects.filter(pk=number, state=DispatchState.FAILED).exists()
    if request.state != ChangeRequestState.QUEUED or not has_failed:
        raise InvalidState(f"{request.label} has no failed pipeline start to retry.")
    _reset(request)
    record(DeploymentEvent.PIPELINE_START_RETRIED, subject=request, by=by)
    enqueue_task(DISPATCH_TASK, number)


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def announce_waiting_run(number: int, *, by: User) -> None:
    """Record that a run is about to deploy the request, so that no other is started for it.

    Raises:
        NotPermitted: without ``submit_change``.
    """
    request = lock_change_request(number)
    require_permission(Permission.SUBMIT_CHANGE, by, request.environment)
    if request.state == ChangeRequestState.QUEUED:
        record_waiting_run(request)


def _is_cleared(request: ChangeRequest) -> bool:
    clearance = check_clearance(request)
    is_obsolete = request.is_report_only and find_superseding_request(request)
    if is_obsolete or not (clearance.granted or clearance.blocked_by):
        enqueue_reevaluation(request.number)
    return clearance.granted and not is_obsolete


def _hold(request: ChangeRequest, hold: OutageHold) -> None:
    """Ask a person to retry. A run that has already started is rejected when it asks to deploy."""
    dispatch = _reset(request)
    dispatch.detail = hold.value
    dispatch.overdue_key = dispatch.key if hold is OutageHold.OVERDUE else None
    _give_up(dispatch)


def _lease(dispatch: Dispatch) -> Lease[Dispatch]:
    return Lease(
        dispatch, timedelta(seconds=settings.PIPELINE_START_LEASE_SECONDS), expiry_field="try_at"
    )


def _lock(dispatch: Dispatch) -> ChangeRequest:
    """Lock the current request, and release the lease with the next save."""
    request = dispatch.change_request = lock_change_request(dispatch.pk)
    _lease(dispatch).lock()
    dispatch.lease_holder, dispatch.try_at = "", timezone.now()
    return request


def _reset(request: ChangeRequest) -> Dispatch:
    dispatch = Dispatch(change_request=request, target_revision=request.environment.target.revision)
    dispatch.save()
    return dispatch


def _continue_later(dispatch: Dispatch, seconds: float) -> None:
    timeout, is_started = (
        settings.PIPELINE_START_TIMEOUT_SECONDS,
        dispatch.state == DispatchState.STARTED,
    )
    since = dispatch.called_at if is_started and dispatch.called_at else dispatch.began_at
    remaining = timeout - (timezone.now() - since).total_seconds()
    if remaining > 0:
        dispatch.try_at = timezone.now() + timedelta(seconds=min(seconds, remaining))
        dispatch.save()
        return
    problem = "The run has not asked to deploy" if is_started else "The job could not be started"
    dispatch.detail = f"{problem} within {duration(timeout)}. {dispatch.detail}"
    _give_up(dispatch)


def _give_up(dispatch: Dispatch) -> None:
    """A run that a freeze or another deployment kept waiting is replaced without asking anyone."""
    request = dispatch.change_request
    others = request.environment.deployments.exclude(finished_at__lte=dispatch.began_at)
    if request.state != ChangeRequestState.QUEUED:
        dispatch.save()
    elif is_outdated(dispatch) or others.exists():
        _reset(request)
    else:
        _assign(dispatch, DispatchState.FAILED)
        record(
            DeploymentEvent.PIPELINE_START_FAILED,
            subject=request,
            by=get_system_user(),
            outcome="error",
            why=dispatch.detail,
            url=dispatch.url,
        )


def _assign(dispatch: Dispatch, state: DispatchState) -> None:
    dispatch.state, dispatch.assignee_ids = state, find_assignees(dispatch.change_request)
    dispatch.save()
