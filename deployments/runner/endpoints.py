"""Which outside system a task is about to call. A slow system delays only the tasks that need it."""

from urllib.parse import urlsplit

from django.db.models import Q

from deployments.checks.base import CHECK_KEY
from deployments.executors.registry import get_executor
from deployments.lifecycle.queue import get_models_to_deploy
from deployments.models import DeploymentStep, StepState, StepType, Target
from releases.models import ChangeKind, ChangeRequest


def get_target_endpoint(condition: Q) -> str:
    """Return the endpoint of the matching target; empty if there is none."""
    target = Target.objects.filter(condition).first()
    return get_executor(target).endpoint(target) if target else ""


def get_deployment_endpoint(number: int) -> str:
    """Return the endpoint of a change request's next turn: a model registry, a check's host or the target."""
    running = DeploymentStep.objects.filter(
        deployment__change_request=number, state=StepState.RUNNING
    )
    record = running.values_list("record", flat=True).first()
    if record is None:
        registry = get_models_to_deploy(number).values_list("model__registry_id", flat=True).first()
        if registry is not None:
            return f"registry:{registry}"
    elif address := record.get(CHECK_KEY, {}).get("address"):
        return str(urlsplit(address).netloc)
    return get_target_endpoint(Q(environment__change_requests=number))


def may_run_hooks(endpoint: str, number: int) -> bool:
    """Return whether the next turn is the Helm upgrade of a promotion, which can wait for a free thread.

    A rollback runs no hooks, and an emergency change must not wait for those of other environments.
    """
    if not endpoint.startswith("helm:"):
        return False
    started = DeploymentStep.objects.filter(
        deployment__change_request=number, verb=StepType.APPLY
    ).exclude(state=StepState.PENDING)
    promotions = ChangeRequest.objects.filter(pk=number, kind=ChangeKind.PROMOTION)
    return promotions.exists() and not started.exists()
