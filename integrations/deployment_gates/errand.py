"""The notifier job that sends gate decisions to CI systems."""

from collections.abc import Sequence
from typing import Final

from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

from integrations.deployment_gates.answering import ASKS_EVERY, serve
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.registry import known_systems


class Answering:
    """Processes each connection separately, so that an unresponsive system delays no other."""

    name = "deployment gates"

    def look(self) -> None:
        """Do nothing: requests arrive by webhook or are polled in ``run``."""

    def due(self) -> Sequence[int]:
        """Return the connections that have pending requests or are due for polling."""
        waiting = GateRequest.objects.filter(connection=OuterRef("pk"), state=GateState.WAITING)
        polled_systems = [name for name, system in known_systems().items() if system.asks]
        is_poll_due = Q(system__in=polled_systems) & (
            Q(looked_at=None) | Q(looked_at__lte=timezone.now() - ASKS_EVERY)
        )
        rows = GateConnection.objects.filter(
            GateConnection.free(), GateConnection.rested(), ended_at=None
        )
        return list(rows.filter(Exists(waiting) | is_poll_due).values_list("pk", flat=True))

    def run(self, pk: int, *, worker: str) -> None:
        """Process one connection."""
        serve(pk)


ERRAND: Final = Answering()
