"""Another system that one worker at a time calls, and that is left alone when it does not answer."""

from datetime import timedelta
from typing import Final, Self

from django.db import models, transaction
from django.db.models import Q
from django.utils import timezone

from common.leases import Lease, unleased
from common.retries import backoff, jitter
from integrations.calling import Away

LEASE: Final = timedelta(seconds=120)
REST: Final = timedelta(seconds=2)
"""Between two looks at what waits there."""
LONGEST_PAUSE: Final = 300.0
"""Seconds for which a system that does not answer is left alone."""


class Lane(models.Model):
    """What every row of that kind has.

    Attributes:
        failures: calls in a row that came to nothing; ``trouble`` says why, ``not_before`` when the next is.
    """

    failures = models.IntegerField(default=0)
    trouble = models.TextField(blank=True)
    not_before = models.DateTimeField(null=True, blank=True)
    lease_until = models.DateTimeField(null=True, blank=True)

    class Meta:
        abstract = True

    @classmethod
    def free(cls) -> Q:
        """Return the condition that nobody is busy with it."""
        return unleased(timezone.now())

    @classmethod
    def rested(cls) -> Q:
        """Return the condition that it may be called again, also after the clock was set back."""
        now = timezone.now()
        return (
            Q(not_before=None) | Q(not_before__lte=now) | Q(failures=0, not_before__gt=now + LEASE)
        )

    @classmethod
    @transaction.atomic(durable=True)
    def take(cls, pk: int) -> Self | None:
        """Take the lease; None when another has it."""
        rows = cls._default_manager.select_for_update(skip_locked=True, of=("self",))
        found = rows.filter(cls.free(), pk=pk).first()
        if found is not None:
            Lease(found, LEASE, holder_field=None).acquire()
        return found

    def give_back(self, trouble: Away | None = None) -> None:
        """Give the lease back; after trouble, leave the system alone for a while that grows."""
        failures, message, delay = 0, "", REST
        if trouble is not None:
            failures, message = self.failures + 1, trouble.sentence
            seconds = trouble.wait or jitter(backoff(failures, initial=2, maximum=LONGEST_PAUSE))
            delay = timedelta(seconds=seconds)
        Lease(self, LEASE, holder_field=None).release(
            failures=failures, trouble=message, not_before=timezone.now() + delay
        )
