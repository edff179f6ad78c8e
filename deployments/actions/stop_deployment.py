"""Stop a deployment, or declare it lost. ``deployments.runner.stop`` adds the rollback."""

from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import STOPPED_MESSAGE
from deployments.lifecycle import transitions
from deployments.lifecycle.pipeline_runs import is_deployed_manually
from deployments.lifecycle.queue import enqueue_deployment
from deployments.lifecycle.stopping import has_no_run, plan_stop
from deployments.models import Deployment, Stop
from releases.calendar.advisory_lock import lock_calendar_shared
from releases.changes.lock_waiters import mark_as_urgent
from releases.clearance.tracking import refresh_clearance
from releases.models import ChangeKind, ChangeRequest

MAX_REASON_LENGTH: Final = 4000


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def stop_deployment(
    change_request: ChangeRequest,
    *,
    reason: str,
    lost: bool = False,
    submit_rollback: bool = True,
    by: User,
) -> Stop:
    """Stop the request's deployment, which then cannot succeed. Repeating the call changes nothing.

    Args:
        lost: end it now as errored, without waiting for the worker, job or person that deploys.
        submit_rollback: False if the caller submits a rollback of its own.

    Raises:
        NotPermitted: without ``handle_incidents``, or a service account declares it lost.
        InvalidInput: the reason is missing or too long.
        InvalidState: it is not running, or is declared lost before the executor's own restore.
    """
    mark_as_urgent()
    lock_calendar_shared()
    require_permission(Permission.HANDLE_INCIDENTS, by, lock_row(change_request.environment))
    if lost and not by.is_person:
        raise NotPermitted("Only a person can declare a deployment lost.")
    reason = check_text("reason", reason, max_length=MAX_REASON_LENGTH).strip()
    if not reason:
        raise InvalidInput.for_field("reason", "Enter a reason for stopping the deployment.")
    deployment = _lock_deployment(change_request)
    if deployment.stopped_at and (deployment.is_finished or not lost):
        return deployment.stop
    if lost and not plan_stop(deployment).can_declare_lost:
        raise InvalidState(
            f"Gatehouse deploys {change_request.label} itself. Stop it first, and declare it lost "
            "only if the restore does not end."
        )
    # The default rollback after an unfinished rollback would be that same rollback.
    may_need_rollback = submit_rollback and change_request.kind != ChangeKind.ROLLBACK
    stop = _store_stop(deployment, reason, may_need_rollback=may_need_rollback, by=by)
    event = DeploymentEvent.DECLARED_LOST if lost else DeploymentEvent.STOP_REQUESTED
    record(event, subject=deployment, by=by, private={"reason": reason})
    if lost:
        _end_as_lost(deployment)
    elif has_no_run(deployment):
        transitions.mark_failed(deployment, why=STOPPED_MESSAGE)
    else:
        refresh_clearance(deployment.change_request)
        enqueue_deployment(change_request.number)
    return stop


def describe_not_running(request: ChangeRequest) -> str:
    """Explain why there is nothing to stop, and what to do instead."""
    if not request.is_final:
        return (
            f"{request.label} has not started. To prevent its deployment, withdraw it or lock "
            f"{request.environment.name}."
        )
    message = f"{request.label} has already ended as {request.get_state_display().lower()}."
    if request.deployments.exists():
        return f"{message} To restore an earlier state, roll back {request.environment.name}."
    return message


def _lock_deployment(request: ChangeRequest) -> Deployment:
    pk = request.deployments.values_list("pk", flat=True).first()
    if pk is None:
        raise InvalidState(describe_not_running(request))
    deployment = Deployment.objects.lock_with_request(pk)
    if deployment.is_finished and not deployment.stopped_at:
        raise InvalidState(describe_not_running(deployment.change_request))
    return deployment


def _store_stop(deployment: Deployment, reason: str, *, may_need_rollback: bool, by: User) -> Stop:
    deployment.stopped_at = deployment.stopped_at or timezone.now()
    deployment.try_again_at = None  # resume immediately
    deployment.is_to_take_back = may_need_rollback
    deployment.save(update_fields=["stopped_at", "try_again_at", "is_to_take_back"])
    fields = {
        "stopped_by": by,
        "confirmation_ids": sorted(set(by.confirmation_ids)),
        "reason": reason,
        "may_need_rollback": may_need_rollback,
    }
    return Stop.objects.update_or_create(deployment=deployment, defaults=fields)[0]


def _end_as_lost(deployment: Deployment) -> None:
    if is_deployed_manually(deployment.change_request):
        transitions.start_external_step(deployment)
    transitions.mark_errored(
        deployment, why="A user declared the deployment lost, so the outcome is unknown."
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_stop_rollback(deployment_id: int, *, number: int | None = None, error: str = "") -> None:
    """Store the rollback that follows a stop, or why there is none."""
    deployment = Deployment.objects.lock_with_request(deployment_id)
    if not deployment.is_to_take_back:
        return
    deployment.is_to_take_back = False
    deployment.save(update_fields=["is_to_take_back"])
    Stop.objects.filter(deployment=deployment, may_need_rollback=True).update(
        may_need_rollback=False, rollback=number, rollback_error=error
    )
