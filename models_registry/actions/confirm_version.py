"""Track the integrity check of a model version against its registry."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, get_system_user
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed
from common.leases import Lease
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteVersion
from models_registry.models import Hint, IntegrityOutcome, ModelVersion
from models_registry.models.problems import VersionProblem
from models_registry.sync.comparison import FileComparison
from models_registry.sync.integrity_findings import update_file_findings, update_run_findings
from models_registry.sync.prompts.edits import report_deployed_edit
from models_registry.sync.queue import enqueue_hint_sync

CHECK_INTERVAL: Final = timedelta(minutes=15)
MAX_CHECK_INTERVAL: Final = timedelta(days=1)
RETRY_INTERVAL: Final = timedelta(minutes=2)
REREAD_BYTES_PER_SECOND: Final = 100_000
"""Files without a fingerprint are read at every check, so their size lengthens the interval."""


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_version_check(pk: int) -> ModelVersion | None:
    """Lease the version for a check, or return None if another worker is checking it."""
    rows = ModelVersion.objects.select_related("model__registry__project")
    version = rows.select_for_update(of=("self",), no_key=True).get(pk=pk)
    if not _lease(version).is_free:
        return None
    _lease(version).acquire()
    return version


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def renew_version_check(version: ModelVersion) -> None:
    """Renew the lease while large files are being read."""
    _lease(version).renew()


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def abort_version_check(version: ModelVersion, reason: str = "") -> None:
    """Release the lease after the registry failed to respond. The previous result is kept."""
    _lease(version).release(check_error=reason, check_due_at=timezone.now() + RETRY_INTERVAL)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def finish_version_check(
    version: ModelVersion,
    mismatch: str,
    *,
    problem: VersionProblem | None = None,
    files: FileComparison | None = None,
    is_run_deleted: bool | None = None,
    prompt: RemoteVersion | None = None,
    deployed_to: Sequence[Environment] = (),
) -> None:
    """Store the check result, update the findings, and reevaluate change requests if it changed.

    Args:
        mismatch: How the registry's version differs from the imported one. Empty if they match.
        problem: The mismatch's code, if it has one.
        files: The comparison of the files, if the check got that far.
        is_run_deleted: Whether the source run was deleted, or None if that is unknown.
        prompt: What the registry holds now, if the version is a prompt that differs.
        deployed_to: The environments that the version is known to be deployed to.
    """
    row = _lease(version).lock()
    row.model, before, now = version.model, row.mismatch, timezone.now()
    is_outage = problem == VersionProblem.UNREADABLE_FILES
    if keeps_difference := is_outage and row.integrity == IntegrityOutcome.DIFFERENT:
        mismatch = before  # an outage does not undo a known difference
    is_edit = prompt is not None or row.has_problem(VersionProblem.PROMPT_EDITED)
    files = files or FileComparison()
    if files.is_different or not mismatch:
        update_file_findings(row, mismatch, deployed_to)
    if prompt is not None:
        report_deployed_edit(row, prompt, deployed_to)
    if is_run_deleted is not None and is_run_deleted != (row.run_deleted_at is not None):
        update_run_findings(row, deployed_to, is_deleted=is_run_deleted)
        row.run_deleted_at = now if is_run_deleted else None
    if not keeps_difference:
        row.set_message("mismatch", mismatch, problem)
    delay = timedelta(seconds=files.recurring_bytes / REREAD_BYTES_PER_SECOND)
    _lease(row).release(
        confirmed_at=now,
        mismatch=mismatch,
        problems=row.problems,
        check_error="",
        check_summary=files.summary,
        check_due_at=now + min(CHECK_INTERVAL + delay, MAX_CHECK_INTERVAL),
        file_fingerprints=dict(files.fingerprints),
        run_deleted_at=row.run_deleted_at,
        evaluations_since=now if is_edit else row.evaluations_since,
    )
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
