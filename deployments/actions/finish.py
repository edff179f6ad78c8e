"""Complete a deployment after all of its steps have succeeded."""

from django.db import transaction

from common.governance import Safeguard, governed
from deployments.executors.work import Work, require_not_stopped
from deployments.lifecycle import transitions
from deployments.models import Deployment


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def finish_deployment_as_succeeded(work: Work, *, what: str) -> None:
    """End the deployment as succeeded.

    Raises:
        LeaseLost: another worker holds the lease.
        DeploymentBlocked: a user has stopped the deployment.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.check_lease(deployment)
    require_not_stopped(deployment)
    transitions.mark_succeeded(deployment, summary=what)
