"""End a deployment as failed or errored."""

from django.db import transaction

from common.governance import Safeguard, governed
from deployments.executors.kubernetes.jobs import JOBS_KEY
from deployments.executors.work import WAS_NEW_KEY, Work
from deployments.lifecycle import transitions
from deployments.models import Deployment, StepState, StepType


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def finish_deployment_as_failed(work: Work, *, refusals: list[str]) -> None:
    """End the deployment as failed, with the reason stored when the rollback started.

    Args:
        refusals: error messages for workloads that could not be rolled back.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.check_lease(deployment)
    transitions.mark_failed(
        deployment, why=" ".join([deployment.reason, *(refusals or _describe_rollback(deployment))])
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def finish_deployment_as_errored(work: Work, *, why: str) -> None:
    """End a deployment whose outcome is unknown.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.check_lease(deployment)
    transitions.mark_errored(deployment, why=why)


def _describe_rollback(deployment: Deployment) -> list[str]:
    rollback_steps = deployment.steps.filter(verb=StepType.ROLL_BACK, state=StepState.DONE)
    migrated = deployment.steps.filter(verb=StepType.MIGRATE, record__has_key=JOBS_KEY).exists()
    not_undone = ["The migration Job is not stopped or undone."] if migrated else []
    if rollback_steps.filter(record__contains={WAS_NEW_KEY: True}).exists():
        return [
            "The change was rolled back.",
            *not_undone,
        ]
    if rollback_steps.exists():
        return ["The previous version was restored.", *not_undone]
    if migrated:
        return ["No workload was changed.", *not_undone]
    if deployment.steps.filter(verb=StepType.APPLY).exists():
        return ["Nothing was changed."]
    return []
