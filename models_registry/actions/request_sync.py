"""Request an immediate registry sync."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.errors import RegistryPaused
from models_registry.models import ModelVersion, Registry, Sync
from models_registry.sync.metric_updates import NEWEST_VERSIONS, schedule_metric_refresh
from models_registry.sync.queue import enqueue_registry_sync
from models_registry.sync.status_tags import retry_status_tags


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def request_sync(registry: Registry, *, by: User) -> None:
    """Queue a full sync of the registry, and a check of its deployed versions.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        RegistryPaused: The registry is disabled.
    """
    sync = Sync.objects.select_for_update(no_key=True).get(pk=registry.pk)
    require_permission(Permission.MANAGE_PROJECT, by, registry.project)
    if not registry.is_active:
        raise RegistryPaused(
            f"Cannot sync registry {registry} because it is disabled. Ask a project administrator "
            "to enable it."
        )
    sync.due_at = timezone.now()
    sync.save(update_fields=["due_at"])
    checked = ModelVersion.objects.filter(model__registry=registry, check_due_at__gt=sync.due_at)
    idle = checked.select_for_update(of=("self",), no_key=True, skip_locked=True)
    ModelVersion.objects.filter(pk__in=list(idle.values_list("pk", flat=True))).update(
        check_due_at=sync.due_at
    )
    newest = ModelVersion.objects.filter(model__registry=registry).order_by("-registered_at")
    schedule_metric_refresh(
        ModelVersion.objects.filter(pk__in=newest.values("pk")[:NEWEST_VERSIONS])
    )
    retry_status_tags(registry)
    record(ModelEvent.SYNC_REQUESTED, subject=registry, by=by)
    enqueue_registry_sync(registry.pk)
