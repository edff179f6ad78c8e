"""The notifier job that polls ticket systems for decisions."""

from collections.abc import Sequence
from typing import Final

from django.db.models import Q
from django.utils import timezone

from integrations.notifications.models import Subscription
from integrations.tickets.asking import ASKED_EVERY, deciding_channels, serve
from integrations.tickets.deciding import waiting_for
from integrations.tickets.models import DecidingSystem


class Asking:
    """Polls each system separately, so that an unresponsive one delays no other."""

    name = "tickets"

    def look(self) -> None:
        """Create polling state for new ticket gate subscriptions."""
        new = Subscription.objects.standing().filter(channel__in=deciding_channels(), decides=None)
        DecidingSystem.objects.bulk_create(
            [DecidingSystem(subscription=subscription) for subscription in new],
            ignore_conflicts=True,
        )

    def due(self) -> Sequence[int]:
        """Return the systems that are due for polling and have pending change requests."""
        is_poll_due = Q(looked_at=None) | Q(looked_at__lte=timezone.now() - ASKED_EVERY)
        rows = DecidingSystem.objects.filter(
            DecidingSystem.free(), DecidingSystem.rested(), is_poll_due, subscription__ended_at=None
        )
        systems = rows.select_related("subscription")
        return [system.pk for system in systems if waiting_for(system.subscription).exists()]

    def run(self, pk: int, *, worker: str) -> None:
        """Poll one system."""
        serve(pk)


ERRAND: Final = Asking()
