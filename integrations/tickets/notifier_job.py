"""The notifier job that polls ticket systems for decisions."""

from collections.abc import Sequence
from typing import Final

from django.db.models import Q
from django.utils import timezone

from integrations.notifications.models import Subscription
from integrations.tickets.gate_channel import get_gated_requests
from integrations.tickets.models import DecidingSystem
from integrations.tickets.polling import POLL_INTERVAL, get_ticket_gate_channels, poll_ticket_system


class TicketPollingJob:
    """Polls each system separately, so that an unresponsive one delays no other."""

    name = "tickets"

    def discover_work(self) -> None:
        """Create polling state for new ticket gate subscriptions."""
        new = Subscription.objects.active().filter(
            channel__in=get_ticket_gate_channels(), decides=None
        )
        DecidingSystem.objects.bulk_create(
            [DecidingSystem(subscription=subscription) for subscription in new],
            ignore_conflicts=True,
        )

    def get_due_ids(self) -> Sequence[int]:
        """Return the systems that are due for polling and have pending change requests."""
        is_poll_due = Q(looked_at=None) | Q(looked_at__lte=timezone.now() - POLL_INTERVAL)
        rows = DecidingSystem.objects.filter(
            DecidingSystem.unleased_condition(),
            DecidingSystem.backoff_elapsed_condition(),
            is_poll_due,
            subscription__ended_at=None,
        )
        systems = rows.select_related("subscription")
        return [system.pk for system in systems if get_gated_requests(system.subscription).exists()]

    def run(self, pk: int, *, worker: str) -> None:
        poll_ticket_system(pk)


JOB: Final = TicketPollingJob()
