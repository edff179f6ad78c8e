"""Delete data at the end of its retention period, except data under a legal hold.

The audit event is recorded in the transaction that deletes the rows. Files are marked in that
transaction and deleted afterward, so the next run cleans up after a crashed worker.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Final, Protocol

from django.db import transaction
from django.utils import timezone

from assurance.packs.retention import prune_packs
from audit.audit_events import PrivacyEvent
from audit.privacy.holds import keep_holds_as_they_are
from audit.privacy.models import Pruning
from audit.privacy.pruning import Pruned, prune_fields
from audit.privacy.retention import RetentionClass, retention_classes
from audit.record import record
from audit.the_log import TheLog, the_watcher
from audit.times import in_utc
from integrations.notifications.retention import prune_messages
from releases.retention import prune_evidence

AT_ONCE: Final = 5000
"""Items deleted per transaction."""

MOST_BATCHES: Final = 200
"""Transactions per run. The next run deletes the rest."""


class Pruner(Protocol):
    """Deletes the oldest items of a retention class that are not under a legal hold."""

    def __call__(self, retention: RetentionClass, before: datetime, limit: int, /) -> Pruned:
        """Delete at most ``limit`` items older than ``before``, in the caller's transaction."""


_PRUNERS: Final[Mapping[str, Pruner]] = {
    "packs": prune_packs,
    "evidence": prune_evidence,
    "messages": prune_messages,
}
"""Pruners by retention class. All other classes are private fields of audit events."""


def prune_everything() -> int:
    """Prune all retention classes and return the number of items deleted."""
    return sum(prune(retention) for retention in retention_classes() if retention.days is not None)


def prune(retention: RetentionClass) -> int:
    """Prune one retention class in batches, recording an event for each batch."""
    if retention.days is None:
        return 0
    before = timezone.now() - timedelta(days=retention.days)
    total = 0
    for _ in range(MOST_BATCHES):
        number = _prune_batch(retention, before)
        total += number
        if number < AT_ONCE:
            break
    return total


@transaction.atomic(durable=True)
def _prune_batch(kept: RetentionClass, before: datetime) -> int:
    # The exclusive lock prevents duplicate events and blocks new legal holds meanwhile.
    keep_holds_as_they_are(alone=True)
    pruned = _PRUNERS.get(kept.name, prune_fields)(kept, before, AT_ONCE)
    if pruned.number:
        receipt = record(
            PrivacyEvent.PRUNED,
            subject=TheLog(),
            by=the_watcher(),
            name=kept.name,
            title=kept.title,
            before=in_utc(before),
            until=f"{before:%Y-%m-%d}",
            number=pruned.number,
            days=kept.days,
            **pruned.facts,
        )
        Pruning.objects.create(
            name=kept.name, before=before, counts={"number": pruned.number}, event=receipt.event_id
        )
    return pruned.number
