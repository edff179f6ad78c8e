"""Free the worker while a deployment waits for a user or an external system to report the result."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import Work, deployment_lease
from deployments.models import Deployment, DeploymentState, StepState, StepType
from deployments.models.deployment import load_steps


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def wait_for_result(work: Work) -> None:
    """Mark the deployment as waiting. The sweep times it out at its deadline.

    Raises:
        LeaseLost: another worker holds the lease, or the result was already reported.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.check_lease(deployment)
    now = timezone.now()
    deployment_lease(deployment).release(now, state=DeploymentState.WAITING, tries=0)
    for step in load_steps(deployment.pk):
        if step.verb == StepType.ATTEST:
            step.state, step.started_at = StepState.RUNNING, now
            step.sentence = f"Waiting until {deployment.give_up_at:%Y-%m-%d %H:%M} UTC."
            step.save(update_fields=["state", "started_at", "sentence"])
    record(
        DeploymentEvent.WAITING,
        subject=deployment,
        by=get_system_user(),
        until=f"{deployment.give_up_at:%Y-%m-%d %H:%M} UTC",
    )
