"""Another system that one worker at a time calls, and that is left alone when it does not answer."""

import secrets
from datetime import timedelta
from typing import Final, Self

from django.db import models, transaction
from django.db.models import Q
from django.utils import timezone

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
        return Q(lease_until=None) | Q(lease_until__lte=timezone.now())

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
            found.lease_until = timezone.now() + LEASE
            found.save(update_fields=["lease_until"])
        return found

    def give_back(self, trouble: Away | None = None) -> None:
        """Give the lease back; after trouble, leave the system alone for a while that grows."""
        self.lease_until = None
        if trouble is None:
            self.failures, self.trouble = 0, ""
            self.not_before = timezone.now() + REST
        else:
            self.failures += 1
            longest = min(LONGEST_PAUSE, 2.0 ** min(self.failures, 10))
            pause = trouble.wait or secrets.SystemRandom().uniform(longest / 2, longest)
            self.trouble = trouble.sentence
            self.not_before = timezone.now() + timedelta(seconds=pause)
        self.save(update_fields=["failures", "trouble", "not_before", "lease_until"])
