"""Release a deployment's lease immediately when its worker has to stop."""

from django.db import transaction
from django.utils import timezone

from common.leases import LeaseLost
from deployments.executors.work import Work, deployment_lease
from deployments.models import Deployment
from deployments.queue import nudge


@transaction.atomic(durable=True)
def let_go(work: Work) -> None:
    """Release the lease and enqueue the deployment for another worker. Does nothing if the lease is lost."""
    deployment = Deployment.objects.select_for_update(of=("self",), no_key=True).get(
        pk=work.deployment.pk
    )
    try:
        work.still_leased(deployment)
    except LeaseLost:
        return
    deployment_lease(deployment).release(timezone.now())
    nudge(deployment.change_request_id)
