"""Request an immediate registry sync."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from catalog.permissions import Permission, require_permission
from models_registry.audit_events import ModelEvent
from models_registry.errors import RegistryPaused
from models_registry.models import Registry, Sync
from models_registry.sync.queue import enqueue_registry_sync


@transaction.atomic(durable=True)
def request_sync(registry: Registry, *, by: User) -> None:
    """Queue a full sync of the registry.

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
    record(ModelEvent.SYNC_REQUESTED, subject=registry, by=by)
    enqueue_registry_sync(registry.pk)
