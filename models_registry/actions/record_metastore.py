"""Store the Unity Catalog metastore that a registry's workspace uses."""

from django.db import transaction

from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.models import Registry
from models_registry.sync.leases import lock_leased_sync


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_metastore(registry: Registry, metastore_id: str, *, holder: str) -> None:
    """This needs no review, because an unknown metastore already counts as every other one.

    Raises:
        LeaseLost: Another worker took over, or the registry's settings changed.
    """
    Registry.objects.select_for_update(no_key=True).get(pk=registry.pk)  # as `change_registry` does
    lock_leased_sync(registry, holder)
    registry.metastore_id = metastore_id
    registry.save(update_fields=["metastore_id"])
    record(
        ModelEvent.REGISTRY_CHANGED,
        subject=registry,
        by=get_system_user(),
        what=f"its workspace uses the metastore {metastore_id}",
    )
