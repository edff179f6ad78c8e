"""The lease that allows one process at a time to write advisories and matches."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from common.leases import Lease, generate_holder_name
from deployments.advisories.models import FeedSettings

LEASE_DURATION: Final = timedelta(seconds=45)
_RENEWAL_INTERVAL: Final = timedelta(seconds=5)


class FeedLease(Lease[FeedSettings]):
    """Changing the settings revokes it, which stops a running synchronization."""

    def __init__(self, row: FeedSettings) -> None:
        super().__init__(row, LEASE_DURATION)

    @property
    def remaining(self) -> timedelta:
        """The time until it expires. Far more than its duration if the clock was set back."""
        now = timezone.now()
        return (self.row.lease_until or now) - now

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Commit the block only if the lease is still held."""
        with transaction.atomic():
            yield
            self.renew()

    def keep_alive(self) -> None:
        """Renew it if that is due. Cheap enough to call in a loop."""
        if self.remaining < LEASE_DURATION - _RENEWAL_INTERVAL:
            self.renew()


@transaction.atomic
def acquire_lease() -> FeedLease | None:
    """Return the lease, unless the feeds are off or another process holds it."""
    row = FeedSettings.objects.select_for_update(skip_locked=True).filter(enabled=True).first()
    if row is None:
        return None
    lease = FeedLease(row)
    if timedelta() < lease.remaining < 2 * LEASE_DURATION:
        return None
    lease.acquire(generate_holder_name("advisories"))
    return lease
