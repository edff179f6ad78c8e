"""Suspend a deployment that has to wait, and resume it on a timer or a watch event."""

from datetime import datetime

from django.db import transaction
from django.utils import timezone

from catalog.workers.enqueue import enqueue_task_at
from common.governance import Safeguard, governed
from deployments.executors.work import Work, deployment_lease
from deployments.lifecycle.queue import enqueue_deployment
from deployments.models import Deployment
from releases.changes.queue import DEPLOY_TASK


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def suspend_deployment(work: Work, at: datetime) -> None:
    """Release the lease and set a timer. If the timer is lost, the sweep resumes the deployment.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    rows = Deployment.objects.select_for_update(of=("self",), no_key=True)
    deployment = work.check_lease(rows.get(pk=work.deployment.pk))
    if deployment.stopped_at != work.deployment.stopped_at:
        at = timezone.now()  # it was stopped during this turn
    deployment_lease(deployment).release(timezone.now(), try_again_at=at, tries=0)
    enqueue_task_at(DEPLOY_TASK, deployment.change_request_id, at)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def resume_deployment_now(environment_id: int) -> bool:
    """Resume the environment's suspended deployment before its timer; return whether there was one."""
    suspended = Deployment.objects.suspended().filter(environment=environment_id)
    deployment = suspended.select_for_update(no_key=True, skip_locked=True).first()
    if deployment is None:
        return False
    deployment.try_again_at = timezone.now()
    deployment.save(update_fields=["try_again_at"])
    enqueue_deployment(deployment.change_request_id)
    return True
