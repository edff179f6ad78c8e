"""Take up a change request that waits to be carried out, or one whose worker fell silent."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from audit.completeness.restores import why_nothing_begins
from audit.record import record
from catalog.models import Environment, the_portal
from common.leases import unique_holder
from deployments.audit_events import DeploymentEvent
from deployments.executors.registry import executor_of
from deployments.executors.work import Work, deployment_lease, lease_end
from deployments.models import Deployment, DeploymentState, DeploymentStep, Target
from deployments.pipeline_runs import end_unreported_run, is_deployed_manually
from deployments.queue import nudge, nudge_next
from releases import progress
from releases.actions.reevaluate import still_stands
from releases.calendar.turns import read_calendar_to_begin
from releases.clearance import Clearance, check_clearance
from releases.clearance.tracking import store_clearance
from releases.locking import lock_change_request
from releases.models import ChangeRequest
from releases.queue import nudge_reevaluation
from releases.states import ChangeRequestState

WITHOUT_TARGET = timedelta(minutes=10)


@transaction.atomic(durable=True)
def claim(number: int, *, worker: str) -> Work | None:
    """Give this worker the lease, or None when there is nothing for it to do now.

    A request without clearance stays queued; the deployment that ends wakes the next one.
    """
    change_request = lock_for_start(number)
    if change_request is None:
        return None
    holder = unique_holder(worker)
    busy = Deployment.objects.unfinished().filter(environment=change_request.environment).first()
    if busy is not None:
        # What a backup was in the middle of may have ended long ago, and newer work may run there.
        return None if why_nothing_begins() else _take_over(busy, change_request, holder)
    if change_request.state != ChangeRequestState.QUEUED:
        return None
    return start_if_cleared(change_request, check_clearance(change_request), holder=holder)


def lock_for_start(number: int) -> ChangeRequest | None:
    """Lock the calendar, the environment and the request, so that a clearance holds until the commit."""
    read_calendar_to_begin()
    environment = (
        Environment.objects.select_for_update(of=("self",), no_key=True)
        .filter(change_requests__number=number)
        .first()
    )
    if environment is None:
        return None
    end_unreported_run(environment.pk)
    return lock_change_request(number)


def start_if_cleared(
    change_request: ChangeRequest, clearance: Clearance, *, holder: str = ""
) -> Work | None:
    """Start the deployment of a queued request, or update its state and wake the one that goes first.

    Args:
        change_request: from ``lock_for_start``.
        clearance: checked since it was locked.
        holder: the worker that takes the lease. Without one, any worker continues the deployment.
    """
    if clearance.blocked_by is not None:
        _wake(clearance.blocked_by)
        return None
    if still_stands(change_request, clearance.evaluation, by=the_portal()) is not None:
        nudge_next(change_request.environment_id)
        return None
    if not clearance.granted:
        nudge_reevaluation(change_request.number)  # which expires it
        return None
    work = _begin(change_request, holder)
    if is_deployed_manually(change_request):
        store_clearance(change_request, clearance)
    if not holder:
        nudge(change_request.number)
    return work


def _wake(number: int) -> None:
    state = ChangeRequest.objects.values_list("state", flat=True).get(pk=number)
    if state == ChangeRequestState.QUEUED:
        nudge(number)
    elif state == ChangeRequestState.SCHEDULED:
        nudge_reevaluation(number)


def _begin(change_request: ChangeRequest, holder: str) -> Work:
    target = Target.objects.filter(environment_id=change_request.environment_id).first()
    allowed = executor_of(target).allowed(target) if target else WITHOUT_TARGET
    deployment = Deployment.objects.create(
        change_request=change_request,
        environment=change_request.environment,
        give_up_at=timezone.now() + allowed,
        lease_holder=holder,
        lease_until=lease_end() if holder else timezone.now(),
    )
    steps = executor_of(target).steps(change_request, target) if target else []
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
    progress.begin(change_request, by=the_portal())
    worker = deployment.worker or "A CI gate"
    record(DeploymentEvent.STARTED, subject=deployment, by=the_portal(), worker=worker)
    return Work(deployment)


def _take_over(deployment: Deployment, change_request: ChangeRequest, holder: str) -> Work | None:
    """Go on where another worker stopped, if it did and the time has come."""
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
        return None  # its worker lives after all
    silent = deployment.worker
    deployment.change_request = change_request
    deployment.environment = change_request.environment
    deployment_lease(deployment).acquire(holder, try_again_at=None)
    if silent:
        record(
            DeploymentEvent.TAKEN_OVER,
            subject=deployment,
            by=the_portal(),
            worker=deployment.worker,
            from_worker=silent,
        )
    return Work(deployment)
