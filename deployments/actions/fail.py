"""End a deployment as failed or errored."""

from django.db import transaction

from deployments import endings
from deployments.executors.work import Work
from deployments.models import Deployment, StepState, StepVerb


@transaction.atomic(durable=True)
def fail(work: Work, *, refusals: list[str]) -> None:
    """End the deployment as failed, with the reason stored when the rollback started.

    Args:
        refusals: error messages for workloads that could not be rolled back.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    endings.fail(deployment, why=" ".join([deployment.reason, *(refusals or _outlook(deployment))]))


@transaction.atomic(durable=True)
def end_as_errored(work: Work, *, why: str) -> None:
    """End a deployment whose outcome is unknown.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    endings.give_up(deployment, why=why)


def _outlook(deployment: Deployment) -> list[str]:
    rollback_steps = deployment.steps.filter(verb=StepVerb.PUT_BACK, state=StepState.DONE)
    if rollback_steps.exists():
        return ["The previous version was restored."]
    if deployment.steps.filter(verb=StepVerb.APPLY).exists():
        return ["Nothing was changed."]
    return []
