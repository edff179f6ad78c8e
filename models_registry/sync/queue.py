"""Enqueue this app's tasks after commit. The periodic sweep recovers lost messages."""

from catalog.workers import enqueue

REFRESH_METRICS_TASK = "deployments.refresh_model_metrics"
IMPORT_PLOTS_TASK = "deployments.import_model_plots"
CHECK_VERSION_TASK = "models_registry.confirm"
SYNC_REGISTRY_TASK = "models_registry.sync"
SYNC_HINTED_MODELS_TASK = "models_registry.look_at_hints"
READ_FILES_TASK = "models_registry.read_files"
PROCESS_RETRAINING_TASK = "models_registry.see_to_retraining"
POLL_TARGET_TASK = "deployments.poll_target"
SET_ALIASES_TASK = "models_registry.set_aliases"

MESSAGE_TTL_SECONDS = 60
"""Older messages are redundant, because the sweep has enqueued the task again."""


def enqueue_registry_sync(registry_id: int) -> None:
    enqueue.enqueue_task(SYNC_REGISTRY_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_hint_sync(registry_id: int) -> None:
    enqueue.enqueue_task(SYNC_HINTED_MODELS_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_version_check(version_id: int) -> None:
    enqueue.enqueue_task(CHECK_VERSION_TASK, version_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_metric_refresh(registry_id: int) -> None:
    enqueue.enqueue_task(REFRESH_METRICS_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_plot_import(registry_id: int) -> None:
    enqueue.enqueue_task(IMPORT_PLOTS_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_file_scan(registry_id: int) -> None:
    enqueue.enqueue_task(READ_FILES_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_alias_updates(registry_id: int) -> None:
    enqueue.enqueue_task(SET_ALIASES_TASK, registry_id, expires=MESSAGE_TTL_SECONDS)


def enqueue_retraining(request_id: int) -> None:
    enqueue.enqueue_task(PROCESS_RETRAINING_TASK, request_id, expires=MESSAGE_TTL_SECONDS)
