"""Free the worker while a deployment waits for a user or an external system to report the result."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.models import the_portal
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import Work, deployment_lease
from deployments.models import Deployment, DeploymentState, StepState, StepVerb


@transaction.atomic(durable=True)
def wait_for_word(work: Work) -> None:
    """Mark the deployment as waiting. The sweep times it out at its deadline.

    Raises:
        LeaseLost: another worker holds the lease, or the result was already reported.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    now = timezone.now()
    deployment_lease(deployment).release(now, state=DeploymentState.WAITING, tries=0)
    deployment.steps.filter(verb=StepVerb.ATTEST).update(
        state=StepState.RUNNING,
        started_at=now,
        sentence=f"Waiting until {deployment.give_up_at:%Y-%m-%d %H:%M} UTC.",
    )
    record(
        DeploymentEvent.WAITING,
        subject=deployment,
        by=the_portal(),
        until=f"{deployment.give_up_at:%Y-%m-%d %H:%M} UTC",
    )
