"""Start rolling back a deployment after a permanent failure."""

from django.db import transaction

from deployments.endings import turn_back
from deployments.executors.work import Work
from deployments.models import Deployment


@transaction.atomic(durable=True)
def begin_putting_back(work: Work, *, why: str, by_freeze: bool = False) -> None:
    """Store the reason and add a rollback step for each changed workload. Idempotent.

    Args:
        by_freeze: the rollback is caused by a freeze, not by the change itself.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    if deployment.reason:
        return  # a previous worker already started the rollback
    turn_back(deployment, why=why)
    deployment.by_freeze = by_freeze
    deployment.save()
    work.deployment = deployment
    work.steps = list(deployment.steps.all())
