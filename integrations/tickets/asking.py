"""Ask a ticket system what it decided, and let go on what may begin now."""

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
"""Change requests in one question."""


def deciding_channels() -> dict[str, DecidingChannel]:
    """Return the channels that decide, by name."""
    return {
        name: channel
        for name, channel in known_channels().items()
        if isinstance(channel, DecidingChannel)
    }


def serve(pk: int) -> None:
    """Ask one system about all that waits for it, unless somebody else does."""
    system = DecidingSystem.take(pk)
    if system is None:
        return
    trouble = None
    try:
        _ask(system)
    except NotDone as error:
        trouble = error if isinstance(error, Away) else Away(error.sentence)
    system.give_back(trouble)


def _ask(system: DecidingSystem) -> None:
    to = system.subscription
    if settings.MESSAGES_STAY_IN:
        raise Away("Nothing leaves this portal, so nobody outside can decide.")
    if not check_destination(to):
        raise Away(PAUSED_MESSAGE)
    channel = deciding_channels()[to.channel]
    requests = list(waiting_for(to))
    for start in range(0, len(requests), _AT_ONCE):
        some = requests[start : start + _AT_ONCE]
        _keep(system, channel, some, channel.ask(to, some))
    DecidingSystem.objects.filter(pk=system.pk).update(looked_at=timezone.now())


def _keep(
    system: DecidingSystem,
    channel: DecidingChannel,
    requests: Sequence[ChangeRequest],
    said: Mapping[int, Said],
) -> None:
    known = {
        each.change_request_id: each for each in system.tickets.filter(change_request__in=requests)
    }
    for request in requests:
        before, now = known.get(request.pk), said.get(request.pk)
        if now is None or (before and Said(before.number, before.state, before.lets_begin) == now):
            continue
        with transaction.atomic():
            Ticket.objects.update_or_create(
                system=system,
                change_request=request,
                defaults={
                    "number": now.number[:100],
                    "state": now.state[:100],
                    "lets_begin": now.lets_begin,
                },
            )
            if now.lets_begin == bool(before and before.lets_begin):
                continue
            record(
                TicketEvent.LET_BEGIN if now.lets_begin else TicketEvent.HELD,
                subject=request,
                by=the_portal(),
                ticket=now.number[:100],
                state=now.state[:100],
                system=channel.system,
            )
            mark_for_evaluation(Q(pk=request.pk))
