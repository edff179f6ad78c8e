"""Record a period in which no watcher ran, so that the live state during it shows as unknown."""

from datetime import datetime

from django.db import transaction
from django.db.models import Exists, OuterRef

from catalog.models import Environment
from deployments.models import Snapshot
from deployments.observation.snapshots import record_unknown_state

OBSERVATION_GAP_MESSAGE = "The watcher was not running."


@transaction.atomic(durable=True)
def record_observation_gap(since: datetime) -> int:
    """Mark the live state as unknown from ``since``. Return the number of environments affected."""
    observed = Environment.objects.filter(
        Exists(Snapshot.objects.filter(environment=OuterRef("pk"))), target__reported_until=None
    )
    rows = observed.select_related("project").select_for_update(of=("self",), no_key=True)
    return sum(
        record_unknown_state(environment, OBSERVATION_GAP_MESSAGE, since=since) is not None
        for environment in rows.order_by("pk")
    )
