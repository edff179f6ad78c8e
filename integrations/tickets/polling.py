"""Poll a ticket system for its decisions and re-evaluate the affected change requests."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from integrations.notifications.pausing import PAUSED_MESSAGE, check_destination
from integrations.notifications.registry import get_channels
from integrations.outbound.client import IntegrationError, PermanentError, TransientError
from integrations.tickets.audit_events import TicketEvent
from integrations.tickets.gate_channel import TicketGateChannel, TicketStatus, get_gated_requests
from integrations.tickets.models import DecidingSystem, Ticket
from releases.changes.locking import lock_change_request
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import ChangeRequest

POLL_INTERVAL: Final = timedelta(seconds=30)
_BATCH_SIZE: Final = 100
"""Change requests per query."""


def get_ticket_gate_channels() -> dict[str, TicketGateChannel]:
    """Return the channels that act as approval gates, by name."""
    return {
        name: channel
        for name, channel in get_channels().items()
        if isinstance(channel, TicketGateChannel)
    }


def poll_ticket_system(pk: int) -> None:
    """Poll one system for all pending change requests, unless another worker is doing so."""
    system = DecidingSystem.acquire_lease(pk)
    if system is None:
        return
    failure = None
    try:
        _fetch_decisions(system)
    except IntegrationError as error:
        failure = error if isinstance(error, TransientError) else TransientError(error.message)
    system.release_lease(failure)


def _fetch_decisions(system: DecidingSystem) -> None:
    subscription = system.subscription
    if settings.MESSAGES_STAY_IN:
        raise TransientError(
            "Outgoing messages are disabled, so the ticket system cannot be queried."
        )
    if not check_destination(subscription):
        raise TransientError(PAUSED_MESSAGE)
    channel = get_ticket_gate_channels()[subscription.channel]
    requests = list(get_gated_requests(subscription))
    missing: list[ChangeRequest] = []
    for start in range(0, len(requests), _BATCH_SIZE):
        batch = requests[start : start + _BATCH_SIZE]
        statuses = channel.fetch_statuses(subscription, batch)
        _store_decisions(system, channel, batch, statuses)
        missing += [request for request in batch if request.pk not in statuses]
    DecidingSystem.objects.filter(pk=system.pk).update(looked_at=timezone.now())
    _create_tickets(system, channel, missing)


def _create_tickets(
    system: DecidingSystem, channel: TicketGateChannel, requests: Sequence[ChangeRequest]
) -> None:
    """Try every request, so that one rejected ticket blocks no other."""
    rejection = ""
    for request in requests:
        try:
            status = channel.create_ticket(system.subscription, request)
        except PermanentError as error:
            rejection = error.message
        else:
            _store_decisions(system, channel, [request], {request.pk: status} if status else {})
    if rejection:
        raise PermanentError(f"A ticket could not be created. {rejection}")


def _store_decisions(
    system: DecidingSystem,
    channel: TicketGateChannel,
    requests: Sequence[ChangeRequest],
    statuses: Mapping[int, TicketStatus],
) -> None:
    tickets = {
        ticket.change_request_id: ticket
        for ticket in system.tickets.filter(change_request__in=requests)
    }
    for request in requests:
        previous, current = tickets.get(request.pk), statuses.get(request.pk)
        if current is None or (
            previous
            and TicketStatus(previous.number, previous.state, previous.lets_begin) == current
        ):
            continue
        with transaction.atomic():
            lock_change_request(request.pk)
            Ticket.objects.update_or_create(
                system=system,
                change_request=request,
                defaults={
                    "number": current.number[:100],
                    "state": current.state[:100],
                    "lets_begin": current.lets_begin,
                },
            )
            if current.lets_begin == bool(previous and previous.lets_begin):
                continue
            record(
                TicketEvent.CLEARED if current.lets_begin else TicketEvent.BLOCKED,
                subject=request,
                by=get_system_user(),
                ticket=current.number[:100],
                state=current.state[:100],
                system=channel.system,
            )
            mark_for_evaluation(Q(pk=request.pk))
