"""Which outside system a task is about to call. A slow system delays only the tasks that need it."""

from urllib.parse import urlsplit

from django.db.models import Q, QuerySet

from common.db.compiled_query import compiled_query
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
    if running := _load_running_steps(number):
        if address := running[0].record.get(CHECK_KEY, {}).get("address"):
            return str(urlsplit(address).netloc)
    elif models := get_models_to_deploy(number):
        return f"registry:{models[0].model.registry_id}"
    return next((get_executor(target).endpoint(target) for target in _load_target(number)), "")


@compiled_query()
def _load_running_steps(number: int) -> QuerySet[DeploymentStep]:
    return DeploymentStep.objects.filter(deployment__change_request=number, state=StepState.RUNNING)


@compiled_query("cluster")
def _load_target(number: int) -> QuerySet[Target]:
    return Target.objects.filter(environment__change_requests=number)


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


def get_trigger_endpoint(number: int) -> str:
    """Return the host that starts a change request's deployment job."""
    addresses = (
        target.options.get("trigger", {}).get("address", "") for target in _load_target(number)
    )
    return f"trigger:{urlsplit(next(addresses, '')).netloc}"
