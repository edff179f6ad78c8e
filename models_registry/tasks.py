"""Celery tasks for model registries and retraining."""

from celery import shared_task

from audit.origin import Origin, coming_from
from catalog.models import the_portal
from catalog.workers.outside_calls import call_outside
from models_registry import last_look, retraining, work
from models_registry.actions.expire_retraining import expire_retraining
from models_registry.actions.forget_deliveries import forget_deliveries
from models_registry.models import AliasOrder, Hint, ModelVersion, Registry, RetrainingRequest
from models_registry.queue import (
    CONFIRM,
    LOOK_AT_HINTS,
    READ_FILES,
    SEE_TO_RETRAINING,
    SET_ALIASES,
    SYNC,
    nudge_alias_orders,
    nudge_confirmation,
    nudge_files,
    nudge_hints,
    nudge_retraining,
    nudge_sync,
)

REGISTRIES = "registries"
"""All registries share one limit on background jobs, so they leave room for deployments."""


@shared_task(name=SYNC)
def sync(registry_id: int) -> None:
    """Sync a registry. The lease makes duplicate messages harmless."""
    call_outside(REGISTRIES, work.sync, registry_id)


@shared_task(name=LOOK_AT_HINTS)
def look_at_hints(registry_id: int) -> None:
    """Sync the models that webhooks reported."""
    call_outside(REGISTRIES, work.look_at_hints, registry_id)


@shared_task(name=CONFIRM)
def confirm(version_id: int) -> None:
    """Recheck a version that did not match MLflow."""
    call_outside(
        REGISTRIES, lambda pk: last_look.confirm(ModelVersion.objects.filter(pk=pk)), version_id
    )


@shared_task(name=READ_FILES)
def read_files(registry_id: int) -> None:
    """Read the files of a batch of versions to complete their import."""
    call_outside(REGISTRIES, work.read_some_files, registry_id)


@shared_task(name=SET_ALIASES)
def set_aliases(registry_id: int) -> None:
    """Apply the pending alias updates."""
    call_outside(REGISTRIES, work.set_waiting_aliases, registry_id)


@shared_task(name=SEE_TO_RETRAINING)
def see_to_retraining(request_id: int) -> None:
    """Process a retraining request. The lease makes duplicate messages harmless."""
    call_outside("retraining", retraining.see_to, request_id)


@shared_task(name="models_registry.sweep_retraining", soft_time_limit=60)
def sweep_retraining() -> None:
    """Expire overdue retraining requests and enqueue due ones."""
    with coming_from(Origin("worker")):
        for request_id in RetrainingRequest.objects.overdue().values_list("pk", flat=True):
            expire_retraining(request_id, by=the_portal())
        for request_id in RetrainingRequest.objects.waiting().values_list("pk", flat=True):
            nudge_retraining(request_id)


@shared_task(name="models_registry.sweep", soft_time_limit=60)
def sweep() -> None:
    """Enqueue due syncs, retries and work whose message was lost."""
    for registry_id in Registry.objects.due().values_list("pk", flat=True):
        nudge_sync(registry_id)
    active = Registry.objects.read().values("pk")
    for registry_id in set(
        Hint.objects.filter(registry__in=active).values_list("registry_id", flat=True)
    ):
        nudge_hints(registry_id)
    waiting = ModelVersion.objects.waiting_for_files().filter(model__registry__in=active)
    for registry_id in set(waiting.values_list("model__registry_id", flat=True)):
        nudge_files(registry_id)
    for registry_id in set(
        AliasOrder.objects.waiting().values_list("model__registry_id", flat=True)
    ):
        nudge_alias_orders(registry_id)
    mismatched = ModelVersion.objects.in_doubt().filter(model__registry__in=active)
    for version_id in mismatched.order_by("confirmed_at").values_list("pk", flat=True)[:20]:
        nudge_confirmation(version_id)
    forget_deliveries()
