"""Poll a ticket system for its decisions and re-evaluate the affected change requests."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.models import the_portal
from integrations.calling import Away, NotDone
from integrations.notifications.pausing import PAUSED_MESSAGE, check_destination
from integrations.notifications.registry import known_channels
from integrations.tickets.audit_events import TicketEvent
from integrations.tickets.deciding import DecidingChannel, Said, waiting_for
from integrations.tickets.models import DecidingSystem, Ticket
from releases.marking import mark_for_evaluation
from releases.models import ChangeRequest

ASKED_EVERY: Final = timedelta(seconds=30)
_AT_ONCE: Final = 100
"""Change requests per query."""


def deciding_channels() -> dict[str, DecidingChannel]:
    """Return the channels that act as approval gates, by name."""
    return {
        name: channel
        for name, channel in known_channels().items()
        if isinstance(channel, DecidingChannel)
    }


def serve(pk: int) -> None:
    """Poll one system for all pending change requests, unless another worker is doing so."""
    system = DecidingSystem.take(pk)
    if system is None:
        return
    failure = None
    try:
        _ask(system)
    except NotDone as error:
        failure = error if isinstance(error, Away) else Away(error.sentence)
    system.give_back(failure)


def _ask(system: DecidingSystem) -> None:
    subscription = system.subscription
    if settings.MESSAGES_STAY_IN:
        raise Away("Outgoing messages are disabled, so the ticket system cannot be queried.")
    if not check_destination(subscription):
        raise Away(PAUSED_MESSAGE)
    channel = deciding_channels()[subscription.channel]
    requests = list(waiting_for(subscription))
    for start in range(0, len(requests), _AT_ONCE):
        batch = requests[start : start + _AT_ONCE]
        _keep(system, channel, batch, channel.ask(subscription, batch))
    DecidingSystem.objects.filter(pk=system.pk).update(looked_at=timezone.now())


def _keep(
    system: DecidingSystem,
    channel: DecidingChannel,
    requests: Sequence[ChangeRequest],
    statuses: Mapping[int, Said],
) -> None:
    tickets = {
        ticket.change_request_id: ticket
        for ticket in system.tickets.filter(change_request__in=requests)
    }
    for request in requests:
        previous, current = tickets.get(request.pk), statuses.get(request.pk)
        if current is None or (
            previous and Said(previous.number, previous.state, previous.lets_begin) == current
        ):
            continue
        with transaction.atomic():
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
                TicketEvent.LET_BEGIN if current.lets_begin else TicketEvent.HELD,
                subject=request,
                by=the_portal(),
                ticket=current.number[:100],
                state=current.state[:100],
                system=channel.system,
            )
            mark_for_evaluation(Q(pk=request.pk))
