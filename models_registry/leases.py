"""One worker at a time reads a registry, and what an earlier one saw is not written over what it sees."""

from datetime import timedelta

from django.conf import settings

from common.leases import Lease
from models_registry.models import Registry, Sync


def sync_lease(sync: Sync) -> Lease[Sync]:
    """Return the lease that the loaded row records."""
    return Lease(sync, timedelta(seconds=settings.MODELS_LEASE_SECONDS))


def leased_sync(registry: Registry, holder: str) -> Sync:
    """Return the registry's sync, locked until the transaction ends, if this worker holds its lease.

    Raises:
        LeaseLost: another worker does.
    """
    return sync_lease(Sync(pk=registry.pk, lease_holder=holder)).lock()
