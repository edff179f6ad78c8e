"""Write a backup while Gatehouse keeps running."""

from typing import IO

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.models import Checkpoint
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.recording.record import record
from catalog.models import get_system_user
from models_registry.models import ModelPlot
from portal.audit_events import PortalEvent
from portal.backup.archive import ArchiveWriter
from portal.backup.database import dump_database, get_latest_migrations, require_owner
from portal.backup.errors import BackupError
from portal.backup.files import back_up_files
from portal.backup.keys import get_fingerprints
from portal.backup.manifest import Manifest
from portal.backup.postgres import find_client, get_server_version
from portal.backup.published_log import back_up_log
from releases.models import Evidence


def write_backup(output: IO[bytes]) -> str:
    """Write a backup to a stream and return a summary of its contents.

    The database comes first. Files are stored before the rows that refer to them, and checkpoints
    are published before they are stored, so the later copies contain all that the snapshot needs.

    Raises:
        BackupError: The backup would be incomplete.
        OSError: A storage cannot be read, or the output cannot be written.
    """
    require_owner()
    server_version = get_server_version()
    client, writer = find_client(server_version), ArchiveWriter(output)
    is_signed, has_evidence = Checkpoint.objects.exists(), _has_evidence_files()
    Manifest(
        created_at=timezone.now().isoformat(timespec="seconds"),
        version=str(settings.SPECTACULAR_SETTINGS["VERSION"]),
        migrations=get_latest_migrations(),
        server_version=server_version,
        dump_version=client.version,
        fingerprints=get_fingerprints(),
        is_log_shared=_is_log_shared(),
    ).write(writer)
    dump_database(client, writer)
    checkpoint = back_up_log(writer)
    if is_signed and checkpoint is None:
        raise _build_empty_storage_error("the published audit log", "LOG_ROOT")
    evidence, packs = back_up_files("evidence", writer), back_up_files("packs", writer)
    if has_evidence and not evidence:
        raise _build_empty_storage_error("the evidence files", "EVIDENCE_ROOT")
    writer.finish()
    return (
        f"the database, {evidence} evidence files, {packs} pack files and "
        f"{checkpoint.size if checkpoint else 0} signed log entries ({writer.size / 1e6:.1f} MB)"
    )


def _has_evidence_files() -> bool:
    return (
        Evidence.objects.filter(is_kept=True, pruned_at=None).exists()
        or ModelPlot.objects.filter(pruned_at=None).exists()
    )


def _is_log_shared() -> bool:
    return bool(
        settings.WITNESS_POLICY_FILE
        or settings.CHECKPOINT_STORE_PLACE
        or settings.CHECKPOINT_GIT_DIRECTORY
        or settings.CHECKPOINT_MAIL_TO
    )


def _build_empty_storage_error(what: str, setting: str) -> BackupError:
    return BackupError(
        f"Cannot find {what}. Give this command the same {setting} or STORAGE_S3_* settings as "
        "the other processes."
    )


def record_backup(*, failed: bool) -> None:
    """Record a backup's result for the status page and the metrics."""
    system_account = get_system_user()
    with use_request_origin(RequestOrigin("command")), transaction.atomic(durable=True):
        record(
            PortalEvent.BACKUP_FAILED if failed else PortalEvent.BACKED_UP,
            subject=system_account,
            by=system_account,
            outcome="failure" if failed else "success",
        )
