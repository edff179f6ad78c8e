"""Lease and backoff state for an external system that one worker at a time calls."""

from datetime import timedelta
from typing import Final, Self

from django.db import models, transaction
from django.db.models import Q
from django.utils import timezone

from common.leases import Lease, build_unleased_filter
from common.retries import backoff, jitter
from integrations.outbound.client import TransientError

LEASE_DURATION: Final = timedelta(seconds=120)
MIN_POLL_INTERVAL: Final = timedelta(seconds=2)
"""The minimum interval between two polls."""
MAX_BACKOFF_SECONDS: Final = 300.0
"""The longest backoff after repeated failures."""


class LeasedConnection(models.Model):
    """Abstract model for a connection that is leased to one worker and backs off on failure.

    Attributes:
        failures: the number of consecutive failed calls.
        trouble: the last error message.
        not_before: the earliest time of the next call.
    """

    failures = models.IntegerField(default=0)
    trouble = models.TextField(blank=True)
    not_before = models.DateTimeField(null=True, blank=True)
    lease_until = models.DateTimeField(null=True, blank=True)

    class Meta:
        abstract = True

    @classmethod
    def unleased_condition(cls) -> Q:
        """Return the condition that no worker holds the lease."""
        return build_unleased_filter(timezone.now())

    @classmethod
    def backoff_elapsed_condition(cls) -> Q:
        """Return the condition that the backoff has elapsed, even if the clock was set back."""
        now = timezone.now()
        return (
            Q(not_before=None)
            | Q(not_before__lte=now)
            | Q(failures=0, not_before__gt=now + LEASE_DURATION)
        )

    @classmethod
    @transaction.atomic(durable=True)
    def acquire_lease(cls, pk: int) -> Self | None:
        """Acquire the lease and return the row, or None if another worker holds it."""
        rows = cls._default_manager.select_for_update(skip_locked=True, of=("self",))
        connection = rows.filter(cls.unleased_condition(), pk=pk).first()
        if connection is not None:
            Lease(connection, LEASE_DURATION, holder_field=None).acquire()
        return connection

    def release_lease(self, error: TransientError | None = None) -> None:
        """Release the lease. After a failure, back off exponentially."""
        failures, message, delay = 0, "", MIN_POLL_INTERVAL
        if error is not None:
            failures, message = self.failures + 1, error.message
            seconds = error.retry_after or jitter(
                backoff(failures, initial=2, maximum=MAX_BACKOFF_SECONDS)
            )
            delay = timedelta(seconds=seconds)
        Lease(self, LEASE_DURATION, holder_field=None).release(
            failures=failures, trouble=message, not_before=timezone.now() + delay
        )
