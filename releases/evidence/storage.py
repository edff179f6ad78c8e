"""Content-addressed storage for evidence files."""

import hashlib
import os
import tempfile
from pathlib import Path
from typing import IO, Any, BinaryIO, cast

import structlog
from django.core.files import File
from django.core.files.storage import FileSystemStorage, storages

from common.storage.bucket import StorageUnavailable
from releases.errors import EvidenceLost, EvidenceStorageError, EvidenceStorageUnavailable

log = structlog.get_logger(__name__)

_CHUNK_BYTES = 1024 * 1024


class DurableFileSystemStorage(FileSystemStorage):
    """Writes atomically: to a temporary file that is flushed to disk and then renamed."""

    def _save(self, name: str, content: "File[Any]") -> str:
        path = Path(self.path(name))
        path.parent.mkdir(parents=True, exist_ok=True)
        handle, temp_path = tempfile.mkstemp(dir=path.parent, prefix=".writing-")
        try:
            with os.fdopen(handle, "wb") as out:
                for chunk in content.chunks():
                    out.write(chunk)
                out.flush()
                os.fsync(out.fileno())
                if self.file_permissions_mode is not None:
                    os.fchmod(out.fileno(), self.file_permissions_mode)
            Path(temp_path).replace(path)
        except BaseException:  # includes worker shutdown, so that no partial file remains
            Path(temp_path).unlink(missing_ok=True)
            raise
        return name


def get_storage_path(sha256: str) -> str:
    """Return the storage path for a SHA-256."""
    return f"{sha256[:2]}/{sha256[2:4]}/{sha256}"


def hash_stream(stream: BinaryIO) -> tuple[str, int]:
    """Return the SHA-256 (hexadecimal) and the size in bytes, read in chunks; rewinds the stream."""
    digest = hashlib.sha256()
    size = 0
    stream.seek(0)
    while chunk := stream.read(_CHUNK_BYTES):
        digest.update(chunk)
        size += len(chunk)
    stream.seek(0)
    return digest.hexdigest(), size


def store_evidence_file(stream: BinaryIO, sha256: str) -> None:
    """Store the file under its hash, unless an intact copy exists.

    Raises:
        EvidenceStorageError: the write failed; no partial file remains.
    """
    store = storages["evidence"]
    name = get_storage_path(sha256)
    try:
        if _is_intact(sha256):
            return
        stream.seek(0)
        store.save(name, File(stream))
    except OSError as error:
        log.exception("evidence_not_kept", sha256=sha256)
        is_outage = isinstance(error, StorageUnavailable)
        raise (EvidenceStorageUnavailable if is_outage else EvidenceStorageError)(
            f"The report could not be stored: {error.strerror or 'write error'}. Nothing was "
            "recorded. Ask an administrator to check the evidence storage, then upload it again."
        ) from error


def open_evidence_file(sha256: str) -> IO[bytes]:
    """Open a stored file after verifying its hash.

    Raises:
        EvidenceLost: the file is missing or corrupted.
        StorageUnavailable: the bucket cannot be read.
    """
    if not _is_intact(sha256):
        log.error("evidence_lost", sha256=sha256)
        raise EvidenceLost(
            f"The report file with SHA-256 {sha256} is missing or corrupted. Its parsed results "
            "and hash are still on record. Restore the file from a backup, or upload the report "
            "again."
        )
    return storages["evidence"].open(get_storage_path(sha256), "rb")


def has_evidence_file(sha256: str) -> bool:
    """Return whether a file is stored under this hash, without verifying it."""
    return storages["evidence"].exists(get_storage_path(sha256))


def _is_intact(sha256: str) -> bool:
    """Return whether the stored file exists and matches its hash."""
    try:
        with storages["evidence"].open(get_storage_path(sha256), "rb") as stored:
            return hash_stream(cast("BinaryIO", stored))[0] == sha256
    except FileNotFoundError, NotADirectoryError:
        return False
