"""Track the pre-deployment check of a model version against MLflow."""

from datetime import timedelta

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.leases import Lease
from models_registry.audit_events import ModelEvent
from models_registry.models import Hint, ModelVersion
from models_registry.sync.queue import enqueue_hint_sync


@transaction.atomic(durable=True)
def claim_version_check(pk: int) -> ModelVersion | None:
    """Lease the version for a check, or return None if another worker is checking it."""
    rows = ModelVersion.objects.select_related("model__registry__project", "artifact_version")
    version = rows.select_for_update(of=("self",), no_key=True).get(pk=pk)
    if not _lease(version).is_free:
        return None
    _lease(version).acquire()
    return version


@transaction.atomic(durable=True)
def renew_version_check(version: ModelVersion) -> None:
    """Renew the lease while large files are being read."""
    _lease(version).renew()


@transaction.atomic(durable=True)
def abort_version_check(version: ModelVersion) -> None:
    """Release the lease after MLflow failed to respond, keeping the previous result and timestamp."""
    _lease(version).release()


@transaction.atomic(durable=True)
def finish_version_check(version: ModelVersion, mismatch: str) -> None:
    """Store the check result, and reevaluate change requests if it changed.

    Args:
        mismatch: How MLflow's version differs from the imported one. Empty if they match.
    """
    row = _lease(version).lock()
    row.model, before = version.model, row.mismatch
    _lease(row).release(confirmed_at=timezone.now(), mismatch=mismatch)
    if mismatch == before:
        return
    registry = version.model.registry
    event = ModelEvent.VERSION_MISSED if mismatch else ModelEvent.VERSION_THERE_AGAIN
    outcome = "failure" if mismatch else "success"
    record(event, subject=row, by=get_system_user(), outcome=outcome, why=mismatch)
    Hint.objects.get_or_create(registry=registry, model_name=version.model.name)
    enqueue_hint_sync(registry.pk)
    enqueue_task(REEVALUATE_PROJECT_TASK, registry.project_id)


def _lease(version: ModelVersion) -> Lease[ModelVersion]:
    duration = timedelta(seconds=settings.MODELS_LEASE_SECONDS)
    return Lease(version, duration, expiry_field="confirming_until", holder_field=None)
