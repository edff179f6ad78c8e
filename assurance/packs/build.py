"""Build a pack: acquire its lease, assemble it from one snapshot, store it and record it."""

import tempfile
from datetime import timedelta
from itertools import islice
from pathlib import Path
from typing import IO, Any, Final, cast

import structlog
from django.conf import settings
from django.core.files import File
from django.core.files.storage import storages
from django.db import Error as DatabaseError
from django.db import transaction
from django.utils import timezone

from assurance.audit_events import PackEvent
from assurance.change_facts.staleness import find_stale_changes
from assurance.controls import stored_outcomes
from assurance.packs.assembly import BuildResult, PackAssembler
from assurance.packs.erasure import remove_pack_file
from assurance.packs.errors import CheckpointPending, PackBuildError, PackPermissionDenied
from assurance.packs.installation_key import load_and_announce_pack_key
from assurance.packs.models import Pack, PackState
from assurance.packs.progress import BUILD_LEASE_DURATION, BuildProgress
from assurance.packs.request import require_pack_access
from assurance.packs.snapshot import open_snapshot
from audit.privacy.models import Erasure
from audit.recording.log_subject import get_system_actor
from audit.recording.record import record
from catalog.access.audit_log_readers import get_audit_scope
from common.leases import Lease, LeaseLost, generate_holder_name
from common.storage.bucket import StorageUnavailable
from releases.models import ChangeRequest
from releases.protection.older_activations import compare_older_activations
from releases.records import corrections

CHECKPOINT_TIMEOUT: Final = timedelta(minutes=10)
"""How long a pack waits for a signed checkpoint that covers its request."""

_ERASURE_COUNT_SQL: Final = "SELECT count(*) FROM audit_erasure WHERE erased_at IS NOT NULL"

log = structlog.get_logger(__name__)


def build_evidence_pack(pack_id: int, *, worker: str) -> Pack | None:
    """Build the pack, unless it is finished or another worker is building it.

    Returns:
        The updated pack, or None if there was nothing to do. A pack that needs a newer
        checkpoint or the bucket stays in the waiting state, and the periodic sweep retries it.
    """
    pack = claim_pack(pack_id, worker=worker)
    if pack is None:
        return None
    try:
        return _build(pack)
    except CheckpointPending as error:
        return _wait_or_fail(pack, str(error))
    except StorageUnavailable as error:
        return _wait_or_fail(pack, f"File storage is unavailable: {error.strerror}.")
    except (PackBuildError, PackPermissionDenied, OSError, DatabaseError) as error:
        log.exception("pack_failed", pack=pack.pk)
        return fail_pack(pack, _describe_error(error))
    except LeaseLost:
        return None


@transaction.atomic(durable=True)
def claim_pack(pack_id: int, *, worker: str) -> Pack | None:
    """Acquire the pack's lease. Return None if the pack is finished or already leased."""
    pack = Pack.objects.claimable().select_for_update(skip_locked=True).filter(pk=pack_id).first()
    if pack is None:
        return None
    Lease(pack, BUILD_LEASE_DURATION).acquire(
        generate_holder_name(worker), state=PackState.BUILDING
    )
    return pack


def _build(pack: Pack) -> Pack:
    # The requester may have lost access since making the request.
    require_pack_access(pack.parsed_scope, get_audit_scope(pack.requested_by))
    _update_records(pack)
    key = load_and_announce_pack_key()
    Path(settings.PACK_SCRATCH).mkdir(mode=0o750, parents=True, exist_ok=True)
    with tempfile.TemporaryFile(dir=settings.PACK_SCRATCH) as out, open_snapshot() as db_snapshot:
        erasures = db_snapshot.one(_ERASURE_COUNT_SQL, {})
        built = PackAssembler(pack, db_snapshot, key, BuildProgress(pack)).write(out)
        pack.sha256 = built.sha256
        _store_file(out, pack.stored_name)
    try:
        return _finish(pack, built, erasures)
    except CheckpointPending:
        remove_pack_file(pack)
        raise


def _update_records(pack: Pack) -> None:
    """Add the records and corrections that the periodic sweep has not written yet."""
    compare_older_activations()
    numbers = ChangeRequest.objects.filter(
        pk__in=find_stale_changes(controls=stored_outcomes.VERSION)
    )
    if project := pack.parsed_scope.project:
        numbers = numbers.filter(project__slug=project)
    remaining = iter(numbers.values_list("pk", flat=True))
    while batch := list(islice(remaining, corrections.BATCH_SIZE)):
        corrections.update_records(batch)
        Lease(pack, BUILD_LEASE_DURATION).renew()


def _store_file(out: IO[bytes], name: str) -> None:
    store = storages["packs"]
    if not store.exists(name):
        out.seek(0)
        store.save(name, File(cast("Any", out)))


@transaction.atomic(durable=True)
def _finish(pack: Pack, built: BuildResult, erasures: int) -> Pack:
    pack = Lease(pack, BUILD_LEASE_DURATION).lock()
    if Erasure.objects.filter(erased_at__isnull=False).count() != erasures:
        raise CheckpointPending(
            "Personal data was erased during the build. The pack will be rebuilt without it."
        )
    pack.state = PackState.READY
    pack.sha256, pack.size = built.sha256, built.size
    pack.manifest_sha256 = built.manifest_sha256
    pack.entries, pack.checkpoint_size = built.entries, built.checkpoint_size
    pack.omitted_attachments = built.omitted_attachments
    pack.finished_at = timezone.now()
    pack.reason = ""
    pack.save()
    record(
        PackEvent.BUILT,
        subject=pack,
        by=get_system_actor(),
        sha256=built.sha256,
        manifest_sha256=built.manifest_sha256,
        size=built.size,
        entries=built.entries,
        checkpoint_size=built.checkpoint_size,
    )
    return pack


@transaction.atomic(durable=True)
def fail_pack(pack: Pack, why: str) -> Pack:
    """Mark the pack as failed and record the reason."""
    pack = Lease(pack, BUILD_LEASE_DURATION).lock()
    pack.state = PackState.FAILED
    pack.reason = why
    pack.finished_at = timezone.now()
    pack.save()
    record(PackEvent.FAILED, subject=pack, by=get_system_actor(), outcome="failure", why=why[:2000])
    return pack


def _wait_or_fail(pack: Pack, reason: str) -> Pack:
    if timezone.now() - pack.created_at > CHECKPOINT_TIMEOUT:
        return fail_pack(pack, reason)
    Lease(pack, BUILD_LEASE_DURATION).release(state=PackState.WAITING, reason=reason)
    pack.refresh_from_db()
    return pack


def _describe_error(error: Exception) -> str:
    if isinstance(error, PackPermissionDenied):
        return error.sentence
    if isinstance(error, PackBuildError):
        return str(error)
    if isinstance(error, DatabaseError):
        return "The database was unavailable during the build. Create the pack again."
    return "The pack could not be saved because the server's storage is full or not writable."
