"""Append records to a JSON Lines file. A batch is acknowledged once it is synced to disk.

The file is reopened for each batch, so it can be rotated at any time. A line truncated by a crash
is terminated and then written again in full, so readers should skip invalid lines.
"""

import fcntl
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from django.conf import settings

from audit.streaming.batches import get_checkpoint_records
from audit.streaming.errors import TransientDeliveryError
from audit.streaming.models import Destination
from audit.streaming.records import StreamingBatch


class JsonLinesTransport:
    """Appends each batch followed by the latest checkpoint."""

    max_records = 500
    max_bytes = 2 * 1024 * 1024

    def send(self, destination: Destination, batch: StreamingBatch) -> None:
        records = [*batch.records, *get_checkpoint_records(batch, destination.format)]
        lines = b"".join(record.line + b"\n" for record in records)
        path = Path(settings.STREAMING_ROOT) / destination.file_name
        try:
            path.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
            with _open_locked(path) as descriptor:
                _append(descriptor, lines)
            _sync_directory(path.parent)
        except OSError as error:
            raise TransientDeliveryError(
                f"Cannot write {destination.file_name}: {error.strerror or error}."
            ) from error


@contextmanager
def _open_locked(path: Path) -> Iterator[int]:
    # O_NOFOLLOW prevents redirection through a symlink. O_NONBLOCK prevents blocking on a FIFO.
    flags = os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
    descriptor = os.open(path, flags, 0o640)
    try:
        if not stat.S_ISREG(os.fstat(descriptor).st_mode):
            raise OSError(f"{path.name} is not a regular file")
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield descriptor
    finally:
        os.close(descriptor)


def _append(descriptor: int, lines: bytes) -> None:
    size = os.fstat(descriptor).st_size
    if size and os.pread(descriptor, 1, size - 1) != b"\n":
        lines = b"\n" + lines
    rest = memoryview(lines)
    while rest:
        rest = rest[os.write(descriptor, rest) :]
    os.fsync(descriptor)


def _sync_directory(directory: Path) -> None:
    """Sync the directory, so that a newly created file survives a crash."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
