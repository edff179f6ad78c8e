"""The sync lease, which stops a stale worker from overwriting newer data."""

from datetime import timedelta

from django.conf import settings

from common.leases import Lease
from models_registry.models import Registry, Sync


def sync_lease(sync: Sync) -> Lease[Sync]:
    """Return the lease that the loaded row records."""
    return Lease(sync, timedelta(seconds=settings.MODELS_LEASE_SECONDS))


def lock_leased_sync(registry: Registry, holder: str) -> Sync:
    """Lock and return the registry's sync row for the lease holder.

    Raises:
        LeaseLost: Another worker has the lease.
    """
    return sync_lease(Sync(pk=registry.pk, lease_holder=holder)).lock()
