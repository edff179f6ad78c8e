"""Record a period in which no watcher ran, so that the live state during it shows as unknown."""

from datetime import datetime

from django.db import transaction
from django.db.models import OuterRef, Subquery

from audit.recording.record import record
from catalog.models import Environment, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.models import Snapshot

OBSERVATION_GAP_MESSAGE = "The watcher was not running."


@transaction.atomic(durable=True)
def record_observation_gap(since: datetime) -> int:
    """Mark the live state as unknown from ``since``. Return the number of environments affected."""
    newest = Snapshot.objects.filter(environment=OuterRef("pk")).values("pk")[:1]
    with_snapshots = Environment.objects.annotate(newest=Subquery(newest)).exclude(newest=None)
    rows = with_snapshots.select_related("project").select_for_update(of=("self",), no_key=True)
    environments = list(rows.order_by("pk"))
    latest = Snapshot.objects.in_bulk([environment.newest for environment in environments])  # type: ignore[attr-defined]  # annotated
    known_snapshots = {
        snapshot.environment_id: snapshot for snapshot in latest.values() if snapshot.is_known
    }
    observed = [environment for environment in environments if environment.pk in known_snapshots]
    for environment in observed:
        previous = known_snapshots[environment.pk]
        snapshot = Snapshot.objects.create(
            environment=environment,
            seen_at=max(since, previous.seen_at),
            images=previous.images,
            is_known=False,
            why_not=OBSERVATION_GAP_MESSAGE,
        )
        record(
            DeploymentEvent.LIVE_STATE_UNKNOWN,
            subject=environment,
            by=get_system_user(),
            outcome="error",
            why=OBSERVATION_GAP_MESSAGE,
            snapshot=snapshot.pk,
        )
    return len(observed)
