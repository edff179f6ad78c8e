"""Enqueue deployment tasks after commit, and find due work. The sweep recovers lost messages."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any

from django.conf import settings
from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.workers import enqueue
from common.db.compiled_query import compiled_query, compiled_values
from deployments.models import Deployment, DeploymentState
from models_registry.models import ModelVersion, SyncResult
from releases.changes.queue import DEPLOY_TASK
from releases.models import ChangeRequest, StateItem
from releases.states import OPEN_STATES, PIPELINE_EXECUTOR, ChangeRequestState

REEVALUATE_ENVIRONMENT_TASK = "releases.reevaluate_environment"

AUTO_ROLLBACK_TASK = "deployments.take_back"

MAX_DRY_RUNS_PER_SWEEP = 50
"""The limit per sweep. The next sweep follows within seconds."""
MESSAGE_EXPIRY_SECONDS = 60
"""Message expiry in seconds. The sweep enqueues the work again well before then."""


def enqueue_deployment(number: int) -> None:
    """Enqueue a task to start or continue the change request's deployment."""
    enqueue.enqueue_task(DEPLOY_TASK, number, expires=MESSAGE_EXPIRY_SECONDS)


def enqueue_auto_rollback(deployment_id: int) -> None:
    """Enqueue an automatic rollback request for a deployment that failed verification."""
    enqueue.enqueue_task(AUTO_ROLLBACK_TASK, deployment_id)


def enqueue_environment_reevaluation(environment_id: int) -> None:
    """Enqueue a re-evaluation of the environment's open requests, whose approval statement has changed."""
    enqueue.enqueue_task(REEVALUATE_ENVIRONMENT_TASK, environment_id)


def enqueue_next_deployment(environment_id: int) -> None:
    """Enqueue the first request in the environment's queue."""
    for (number,) in _load_queue(environment_id)[:1]:
        enqueue_deployment(number)


@compiled_values
def _load_queue(environment_id: int) -> QuerySet[ChangeRequest, Any]:
    return ChangeRequest.objects.queued().filter(environment=environment_id).values_list("number")


def find_unreported_pipeline_run(environment_id: int) -> int | None:
    """Return the ID of the deployment whose pipeline run may no longer hold the environment's queue."""
    return next((pk for (pk,) in _load_unreported_runs(environment_id, _get_run_cutoff())), None)


@compiled_values
def _load_unreported_runs(environment_id: int, cutoff: datetime) -> QuerySet[Deployment, Any]:
    return (
        _get_unreported_runs(cutoff).filter(environment=environment_id).values_list("pk").order_by()
    )


def _get_run_cutoff() -> datetime:
    return timezone.now() - timedelta(seconds=settings.GATE_RUN_TIMEOUT_SECONDS)


def _get_unreported_runs(cutoff: datetime) -> QuerySet[Deployment]:
    has_lost_its_run = Q(
        change_request__run_cleared_at=None, environment__target__executor=PIPELINE_EXECUTOR
    )
    return Deployment.objects.unfinished().filter(
        Q(change_request__run_cleared_at__lte=cutoff) | has_lost_its_run,
        change_request__state=ChangeRequestState.DEPLOYING,
        change_request__imported__isnull=True,
    )


def find_queued_for_workers() -> QuerySet[ChangeRequest]:
    """Return the queued requests, except those that wait for a pipeline run to start them."""
    return ChangeRequest.objects.queued().exclude(
        environment__target__executor=PIPELINE_EXECUTOR, imported__isnull=True
    )


def find_unclaimed_requests() -> Iterator[int]:
    """Yield the numbers of change requests that are ready for a worker but have none.

    These are abandoned and retried deployments, and the head of each environment's queue if nothing
    is being deployed there or a pipeline run has not reported in time.
    """
    yield from Deployment.objects.abandoned().values_list("change_request_id", flat=True)
    busy = _busy_environments(_get_run_cutoff())
    waiting = find_queued_for_workers().exclude(environment_id__in=busy)
    heads: dict[int, int] = {}
    for environment_id, number in waiting.values_list("environment_id", "number"):
        heads.setdefault(environment_id, number)
    yield from heads.values()


def _busy_environments(cutoff: datetime) -> QuerySet[Deployment, Any]:
    """Return a subquery for the environments in which the queue has to wait."""
    unfinished = Deployment.objects.unfinished()
    return unfinished.exclude(pk__in=_get_unreported_runs(cutoff)).values("environment_id")


def get_models_to_deploy(number: int) -> list[ModelVersion]:
    """Return the model versions in the change request, if it is about to be deployed.

    Versions from a disabled registry are excluded, because it must not be contacted. So are versions
    that are deployed already, while their registry is failing: the check would only wait for a timeout.
    """
    return _load_models_to_deploy(number, _get_run_cutoff())


@compiled_query("model")
def _load_models_to_deploy(number: int, cutoff: datetime) -> QuerySet[ModelVersion]:
    queued = ChangeRequest.objects.queued().filter(pk=number)
    releases = queued.exclude(environment_id__in=_busy_environments(cutoff)).values("release_id")
    deployed = StateItem.objects.deployed().filter(environment__change_requests=number)
    is_skipped = Q(
        model__registry__sync__result=SyncResult.ERRORED,
        artifact_version__in=deployed.values("version"),
    )
    return ModelVersion.objects.filter(
        ~is_skipped, artifact_version__releases__in=releases, model__registry__is_active=True
    ).order_by("pk")


def find_due_dry_runs() -> list[int]:
    """Return the numbers of change requests whose dry run is due."""
    due = ChangeRequest.objects.filter(state__in=OPEN_STATES, dry_run_due_at__lte=timezone.now())
    return list(
        due.order_by("dry_run_due_at").values_list("number", flat=True)[:MAX_DRY_RUNS_PER_SWEEP]
    )


def find_environments_with_version(artifact_version_id: int) -> list[int]:
    """Return the IDs of environments to which the version has ever been deployed."""
    succeeded = Deployment.objects.filter(
        state=DeploymentState.SUCCEEDED,
        change_request__release__items__artifact_version=artifact_version_id,
    )
    return list(succeeded.order_by().values_list("environment_id", flat=True).distinct())
