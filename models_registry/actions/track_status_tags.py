"""Track a worker's progress in writing a model's status tags."""

from collections.abc import Collection
from datetime import timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.integrity.restores import get_restore_blocker
from common.governance import Safeguard, governed
from common.leases import Lease
from common.retries import backoff
from models_registry.clients.base import RegistryError, RegistryRejected
from models_registry.models import ModelVersion, StatusTagSync

LEASE_DURATION: Final = timedelta(minutes=5)
MAX_BACKOFF_SECONDS: Final = 300
REJECTED_DELAY_SECONDS: Final = 3600
RECHECK_DELAY: Final = timedelta(minutes=1)


@transaction.atomic(durable=True)
def claim_status_tags(model_id: int) -> StatusTagSync | None:
    """Lease the model's tags, or return None if they are leased or no attempt is due."""
    if get_restore_blocker():
        return None
    row, _ = StatusTagSync.objects.select_for_update(no_key=True).get_or_create(model_id=model_id)
    if not _lease(row).is_free:
        return None
    _lease(row).acquire(fingerprint="", is_stale=False, error="", attempts=row.attempts + 1)
    return row


@transaction.atomic(durable=True)
def renew_status_tags(row: StatusTagSync) -> None:
    """Renew the lease, or raise ``LeaseLost``."""
    _lease(row).renew()


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def mark_tags_written(version: ModelVersion) -> None:
    """Have the next sync read the version's tags, even from a registry whose lists have none."""
    ModelVersion.objects.filter(pk=version.pk).update(fingerprint="")


@transaction.atomic(durable=True)
def mark_status_tags_stale(model_ids: Collection[int]) -> None:
    """Have a worker compare the models' tags again."""
    StatusTagSync.objects.filter(model__in=model_ids).update(is_stale=True)


@transaction.atomic(durable=True)
def finish_status_tags(row: StatusTagSync, fingerprint: str) -> None:
    """Record what the tags reflect. Without a fingerprint, they are compared again after a delay."""
    due_at = timezone.now() + (timedelta(0) if fingerprint else RECHECK_DELAY)
    _lease(row).release(due_at, fingerprint=fingerprint, attempts=0)


@transaction.atomic(durable=True)
def postpone_status_tags(row: StatusTagSync, error: RegistryError) -> None:
    """Schedule a retry. A rejection, as for a read-only account, is retried rarely."""
    seconds = (
        REJECTED_DELAY_SECONDS
        if isinstance(error, RegistryRejected)
        else backoff(row.attempts, initial=10, maximum=MAX_BACKOFF_SECONDS)
    )
    _lease(row).release(timezone.now() + timedelta(seconds=seconds), error=error.sentence[:2000])


def _lease(row: StatusTagSync) -> Lease[StatusTagSync]:
    return Lease(row, LEASE_DURATION, expiry_field="due_at", holder_field=None)
