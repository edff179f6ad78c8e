"""Claim a queued change request, or a deployment whose lease has expired."""

from datetime import timedelta
from typing import Any

from django.db import transaction
from django.db.models import QuerySet
from django.utils import timezone

from audit.integrity.restores import get_restore_blocker
from audit.recording.record import record
from catalog.models import Environment, User, get_system_user
from common.db.compiled_query import compiled_query, compiled_values
from common.governance import Safeguard, governed
from common.leases import generate_holder_name
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import Work, deployment_lease, get_lease_expiry
from deployments.lifecycle.pipeline_runs import (
    end_unreported_pipeline_run,
    has_pipeline_target,
    is_deployed_manually,
)
from deployments.lifecycle.queue import enqueue_deployment, enqueue_next_deployment
from deployments.lifecycle.state_history import record_history
from deployments.models import Deployment, DeploymentState, DeploymentStep
from deployments.models.target import find_target
from deployments.targets.importing.executor import get_request_executor
from releases.actions.reevaluate import recheck_before_start
from releases.calendar.advisory_lock import lock_calendar_shared
from releases.changes.locking import lock_change_request
from releases.changes.queue import enqueue_reevaluation
from releases.clearance import Clearance, check_clearance
from releases.clearance.tracking import store_clearance
from releases.models import ChangeRequest
from releases.states import ChangeRequestState
from releases.workflow import transitions

FALLBACK_DEPLOYMENT_TIMEOUT = timedelta(minutes=10)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_deployment(number: int, *, worker: str) -> Work | None:
    """Acquire the lease for this worker. Return None if there is no work to do now.

    A request without clearance stays queued, as does one that a pipeline run has to start. When a
    deployment ends, it enqueues the next request.
    """
    change_request = lock_for_deployment_start(number)
    if change_request is None:
        return None
    holder = generate_holder_name(worker)
    unfinished = next(iter(_load_unfinished(change_request.environment_id)), None)
    if unfinished is not None:
        # After a restore, a deployment that looks unfinished may have been superseded long ago.
        return None if get_restore_blocker() else _take_over(unfinished, change_request, holder)
    if change_request.state != ChangeRequestState.QUEUED or has_pipeline_target(change_request):
        return None
    return start_deployment_if_allowed(
        change_request, check_clearance(change_request), holder=holder
    )


def lock_for_deployment_start(number: int) -> ChangeRequest | None:
    """Lock the calendar, the environment and the request, so that a clearance holds until the commit."""
    lock_calendar_shared()
    environments = _lock_environment(number)
    if not environments:
        return None
    end_unreported_pipeline_run(environments[0][0])
    return lock_change_request(number)


@compiled_values
def _lock_environment(number: int) -> QuerySet[Environment, Any]:
    environments = Environment.objects.select_for_update(of=("self",), no_key=True)
    return environments.filter(change_requests__number=number).values_list("pk").order_by()


@compiled_query()
def _load_unfinished(environment_id: int) -> QuerySet[Deployment]:
    return Deployment.objects.unfinished().filter(environment=environment_id).order_by()


def start_deployment_if_allowed(
    change_request: ChangeRequest, clearance: Clearance, *, holder: str = ""
) -> Work | None:
    """Start the deployment of a queued request, or update its state and enqueue the request ahead of it.

    Args:
        change_request: from ``lock_for_deployment_start``.
        clearance: checked after the request was locked.
        holder: the worker that takes the lease. Without one, any worker continues the deployment.
    """
    if clearance.blocked_by is not None:
        _enqueue_blocking_request(clearance.blocked_by)
        return None
    system_user = get_system_user()
    if not recheck_before_start(change_request, clearance.evaluation, by=system_user):
        enqueue_next_deployment(change_request.environment_id)
        return None
    if not clearance.granted:
        enqueue_reevaluation(change_request.number)  # the re-evaluation expires the request
        return None
    work = _start_deployment(change_request, holder, by=system_user)
    if is_deployed_manually(change_request):
        store_clearance(change_request, clearance)
    if not holder:
        enqueue_deployment(change_request.number)
    return work


def _enqueue_blocking_request(number: int) -> None:
    state = ChangeRequest.objects.values_list("state", flat=True).get(pk=number)
    if state == ChangeRequestState.QUEUED:
        enqueue_deployment(number)
    elif state == ChangeRequestState.SCHEDULED:
        enqueue_reevaluation(number)


def _start_deployment(change_request: ChangeRequest, holder: str, *, by: User) -> Work:
    target = find_target(change_request.environment_id)
    timeout = (
        get_request_executor(change_request, target).allowed(target)
        if target
        else FALLBACK_DEPLOYMENT_TIMEOUT
    )
    steps = (
        get_request_executor(change_request, target).steps(change_request, target) if target else []
    )
    deployment = Deployment.objects.create(
        change_request=change_request,
        environment=change_request.environment,
        give_up_at=timezone.now() + timeout,
        lease_holder=holder,
        lease_until=get_lease_expiry() if holder else timezone.now(),
    )
    DeploymentStep.objects.bulk_create(
        DeploymentStep(
            deployment=deployment,
            position=position,
            verb=step.verb,
            workload=step.workload,
            title=step.title,
            record=step.record,
        )
        for position, step in enumerate(steps, start=1)
    )
    record_history(change_request.environment_id)
    transitions.mark_deploying(change_request, by=by)
    if change_request.report_only:
        # Released verifiers reject ``deployments.started`` without an approval.
        causes = "; ".join(dict.fromkeys(row["cause"] for row in change_request.would_block))
        record(
            DeploymentEvent.REPORT_ONLY_STARTED,
            subject=deployment,
            by=by,
            would_block=causes or "none",
        )
    else:
        worker = deployment.worker or "A CI gate"
        record(DeploymentEvent.STARTED, subject=deployment, by=by, worker=worker)
    return Work(deployment)


def _take_over(deployment: Deployment, change_request: ChangeRequest, holder: str) -> Work | None:
    """Take over a deployment if its lease has expired and its next attempt is due."""
    now = timezone.now()
    if (
        deployment.change_request_id != change_request.pk
        or deployment.state != DeploymentState.RUNNING
        or deployment.lease_until > now
        or (deployment.try_again_at is not None and deployment.try_again_at > now)
    ):
        return None
    deployment = Deployment.objects.select_for_update(of=("self",), no_key=True).get(
        pk=deployment.pk
    )
    if deployment.state != DeploymentState.RUNNING or deployment.lease_until > timezone.now():
        return None  # its worker renewed the lease in the meantime
    previous_worker = deployment.worker
    deployment.change_request = change_request
    deployment.environment = change_request.environment
    deployment_lease(deployment).acquire(holder, try_again_at=None)
    if previous_worker:
        record(
            DeploymentEvent.TAKEN_OVER,
            subject=deployment,
            by=get_system_user(),
            worker=deployment.worker,
            from_worker=previous_worker,
        )
    work = Work(deployment)
    work.is_resumed = True
    return work
