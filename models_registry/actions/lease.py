"""A worker takes a registry to read it, says how far it is, and lets it go with a result."""

from copy import copy
from datetime import timedelta

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.models import User
from catalog.nudges import REEVALUATE_PROJECT, nudge
from common.retries import backoff
from models_registry.audit_events import ModelEvent
from models_registry.leases import leased_sync, sync_lease
from models_registry.models import Registry, Sync, SyncPhase, SyncResult

LONGEST_PAUSE = 900
"""Seconds between two tries of a registry that does not answer."""


@transaction.atomic(durable=True)
def claim(registry_id: int, *, holder: str) -> Registry | None:
    """Take the lease of a registry; None when another worker holds it or the registry is switched off.

    The registry comes with its sync as it was left. What was compared last is forgotten until a comparison
    comes to its end: whoever dies or fails before may have written down what those answers do not show.
    """
    sync = Sync.objects.select_for_update(no_key=True).get(pk=registry_id)
    registry = Registry.objects.select_related("project").get(pk=registry_id)
    is_read = registry.is_active and registry.project.archived_at is None
    if not is_read or not sync_lease(sync).is_free:
        return None
    sync_lease(copy(sync)).acquire(holder, pages={})
    registry.sync = sync
    return registry


@transaction.atomic(durable=True)
def say(
    registry: Registry, phase: SyncPhase, *, done: int = 0, total: int = 0, holder: str
) -> None:
    """Renew the lease, and say what the worker is busy with.

    Raises:
        LeaseLost: another worker took over.
    """
    sync = leased_sync(registry, holder)
    if sync.phase == SyncPhase.IDLE:
        sync.began_at = timezone.now()
    sync_lease(sync).renew(phase=phase, done=done, total=total, began_at=sync.began_at)


@transaction.atomic(durable=True)
def release(registry: Registry, *, holder: str) -> None:
    """Let the lease go after a look at single models: the next full comparison parses every answer."""
    sync_lease(leased_sync(registry, holder)).release(phase=SyncPhase.IDLE)


@transaction.atomic(durable=True)
def succeed(
    registry: Registry,
    sentence: str,
    *,
    counts: tuple[int, int],
    pages: list[str],
    holder: str,
    by: User,
) -> None:
    """Everything was compared.

    Args:
        counts: how many models and versions there are.
        pages: digests of the answers, for the next time.
    """
    sync = leased_sync(registry, holder)
    was = sync.result
    _end(sync, SyncResult.SUCCEEDED, sentence)
    sync.succeeded_at, sync.failures = sync.ended_at, 0
    sync.models_seen, sync.versions_seen = counts
    sync.pages = {"versions": pages}
    sync.due_at = timezone.now() + timedelta(seconds=settings.MODELS_SYNC_SECONDS)
    sync.save()
    if was in {SyncResult.ERRORED, SyncResult.REFUSED}:
        record(ModelEvent.SYNC_RECOVERED, subject=registry, by=by)
        nudge(REEVALUATE_PROJECT, registry.project_id)  # what waited for its word goes on


@transaction.atomic(durable=True)
def fail(registry: Registry, sentence: str, *, result: SyncResult, holder: str, by: User) -> None:
    """It came to nothing; tried again after pauses that double. What was taken in until then stays."""
    sync = leased_sync(registry, holder)
    was = sync.result
    _end(sync, result, sentence)
    sync.failures += 1
    pause = backoff(sync.failures, initial=settings.MODELS_SYNC_SECONDS, maximum=LONGEST_PAUSE)
    sync.due_at = timezone.now() + timedelta(seconds=pause)
    sync.save()
    if was != result:
        record(ModelEvent.SYNC_FAILED, subject=registry, by=by, outcome="error", why=sentence)


def _end(sync: Sync, result: SyncResult, sentence: str) -> None:
    sync.result, sync.sentence = result, sentence
    sync.phase, sync.done, sync.total = SyncPhase.IDLE, 0, 0
    sync.ended_at = timezone.now()
    sync.lease_holder, sync.lease_until = "", None
