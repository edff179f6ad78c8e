"""Celery tasks for model registries and retraining."""

from celery import shared_task

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.models import get_system_user
from catalog.workers.external_calls import run_external_call
from models_registry.actions.adopt_registry_name import adopt_registry_name
from models_registry.actions.expire_retraining import expire_retraining
from models_registry.actions.purge_deliveries import purge_webhook_deliveries
from models_registry.models import AliasOrder, Hint, ModelVersion, Registry, RetrainingRequest
from models_registry.sync.artifact_names import find_models_with_outdated_names
from models_registry.sync.queue import (
    CHECK_VERSION_TASK,
    PROCESS_RETRAINING_TASK,
    READ_FILES_TASK,
    SET_ALIASES_TASK,
    SYNC_HINTED_MODELS_TASK,
    SYNC_REGISTRY_TASK,
    enqueue_alias_updates,
    enqueue_file_scan,
    enqueue_hint_sync,
    enqueue_registry_sync,
    enqueue_retraining,
    enqueue_version_check,
)
from models_registry.workers import pre_deployment_check, registry_sync, retraining_runs

REGISTRY_JOB_GROUP = "registries"
"""All registries share one limit on background jobs, so they leave room for deployments."""


@shared_task(name=SYNC_REGISTRY_TASK)
def sync(registry_id: int) -> None:
    """Sync a registry. The lease makes duplicate messages harmless."""
    run_external_call(REGISTRY_JOB_GROUP, registry_sync.sync, registry_id)


@shared_task(name=SYNC_HINTED_MODELS_TASK)
def sync_hinted_models(registry_id: int) -> None:
    """Sync the models that webhooks reported."""
    run_external_call(REGISTRY_JOB_GROUP, registry_sync.process_sync_hints, registry_id)


@shared_task(name=CHECK_VERSION_TASK)
def confirm(version_id: int) -> None:
    """Recheck a version that did not match MLflow."""
    run_external_call(
        REGISTRY_JOB_GROUP,
        lambda pk: pre_deployment_check.verify_model_versions(ModelVersion.objects.filter(pk=pk)),
        version_id,
    )


@shared_task(name=READ_FILES_TASK)
def read_files(registry_id: int) -> None:
    """Read the files of a batch of versions to complete their import."""
    run_external_call(REGISTRY_JOB_GROUP, registry_sync.read_file_batch, registry_id)


@shared_task(name=SET_ALIASES_TASK)
def set_aliases(registry_id: int) -> None:
    """Apply the pending alias updates."""
    run_external_call(REGISTRY_JOB_GROUP, registry_sync.apply_pending_alias_updates, registry_id)


@shared_task(name=PROCESS_RETRAINING_TASK)
def process_retraining(request_id: int) -> None:
    """Process a retraining request. The lease makes duplicate messages harmless."""
    run_external_call("retraining", retraining_runs.process_retraining_request, request_id)


@shared_task(name="models_registry.sweep_retraining", soft_time_limit=60)
def sweep_retraining() -> None:
    """Expire overdue retraining requests and enqueue due ones."""
    with use_request_origin(RequestOrigin("worker")):
        for request_id in RetrainingRequest.objects.overdue().values_list("pk", flat=True):
            expire_retraining(request_id, by=get_system_user())
        for request_id in RetrainingRequest.objects.waiting().values_list("pk", flat=True):
            enqueue_retraining(request_id)


@shared_task(name="models_registry.sweep", soft_time_limit=60)
def sweep() -> None:
    """Enqueue due syncs, retries and work whose message was lost."""
    for registry_id in Registry.objects.due().values_list("pk", flat=True):
        enqueue_registry_sync(registry_id)
    active = Registry.objects.read().values("pk")
    for registry_id in set(
        Hint.objects.filter(registry__in=active).values_list("registry_id", flat=True)
    ):
        enqueue_hint_sync(registry_id)
    waiting = ModelVersion.objects.waiting_for_files().filter(model__registry__in=active)
    for registry_id in set(waiting.values_list("model__registry_id", flat=True)):
        enqueue_file_scan(registry_id)
    for registry_id in set(
        AliasOrder.objects.waiting().values_list("model__registry_id", flat=True)
    ):
        enqueue_alias_updates(registry_id)
    mismatched = ModelVersion.objects.due_for_recheck().filter(model__registry__in=active)
    for version_id in mismatched.order_by("confirmed_at").values_list("pk", flat=True)[:20]:
        enqueue_version_check(version_id)
    purge_webhook_deliveries()
    with use_request_origin(RequestOrigin("worker")):
        for model_id in find_models_with_outdated_names().values_list("pk", flat=True)[:200]:
            adopt_registry_name(model_id, by=get_system_user())
