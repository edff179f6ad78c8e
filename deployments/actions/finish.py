"""Complete a deployment after all of its steps have succeeded."""

from django.db import transaction

from deployments import endings
from deployments.executors.work import Work
from deployments.models import Deployment


@transaction.atomic(durable=True)
def finish(work: Work, *, what: str) -> None:
    """End the deployment as succeeded.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    endings.succeed(deployment, what=what)
