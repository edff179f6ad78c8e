"""The format of backup files and key files. Needs no Django.

Both are tar archives. The last member, ``checksum``, is the SHA-256 of the names, sizes and
contents of all other members, so memory use does not depend on the number of files.
"""

import fcntl
import hashlib
import io
import os
import tarfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Final, cast

from portal.backup.errors import BackupError

CHUNK_BYTES: Final = 1024 * 1024
_CHECKSUM: Final = "checksum"


def _describe(name: str, size: int) -> bytes:
    return f"{name}\0{size}\0".encode(errors="surrogateescape")


class ArchiveWriter:
    """Writes an archive to a stream. The archive is valid only after ``finish``."""

    def __init__(self, output: IO[bytes]) -> None:
        self._output = output
        self._digest = hashlib.sha256()
        self.size = 0

    def add(self, name: str, source: IO[bytes], size: int) -> None:
        """Copy ``size`` bytes of ``source`` into the archive.

        Raises:
            BackupError: The source is shorter.
            OSError: Reading or writing failed.
        """
        member = tarfile.TarInfo(name)
        member.size, member.mode, member.mtime = size, 0o600, int(time.time())
        self._write(member.tobuf())
        self._digest.update(_describe(name, size))
        remaining = size
        while remaining:
            if not (chunk := source.read(min(remaining, CHUNK_BYTES))):
                raise BackupError(f"{name} changed while it was being copied. Try again.")
            self._digest.update(chunk)
            self._write(chunk)
            remaining -= len(chunk)
        self._write(bytes(-size % tarfile.BLOCKSIZE))

    def add_bytes(self, name: str, data: bytes) -> None:
        self.add(name, io.BytesIO(data), len(data))

    def finish(self) -> None:
        """Write the checksum and the end-of-archive marker."""
        self.add_bytes(_CHECKSUM, self._digest.hexdigest().encode())
        self._write(bytes(2 * tarfile.BLOCKSIZE))
        self._output.flush()

    def _write(self, data: bytes) -> None:
        self._output.write(data)
        self.size += len(data)


class Archive:
    """An archive whose member names and checksum have been verified."""

    def __init__(self, file: IO[bytes], label: str) -> None:
        """Read all of the seekable ``file``. ``label`` names it in messages.

        Raises:
            BackupError: The file is truncated, corrupt or not an archive.
        """
        self._file, self.label = file, label
        try:
            expected, actual = self._read_checksums()
        except tarfile.TarError:
            expected, actual = None, b""
        if expected is None:
            raise BackupError(
                f"{label} is truncated, corrupt or not a Gatehouse backup. Copy it again, or use "
                "another backup."
            )
        if expected != actual:
            raise BackupError(
                f"{label} is corrupt: its contents do not match its checksum. Copy it again, or "
                "use another backup."
            )

    def _read_checksums(self) -> tuple[bytes | None, bytes]:
        digest, expected = hashlib.sha256(), None
        for name, content, size in self.iter_members():
            if name == _CHECKSUM:
                expected = content.read(CHUNK_BYTES)
                continue
            digest.update(_describe(name, size))
            while chunk := content.read(CHUNK_BYTES):
                digest.update(chunk)
        return expected, digest.hexdigest().encode()

    def iter_members(self, prefix: str = "") -> Iterator[tuple[str, IO[bytes], int]]:
        """Yield the name without ``prefix``, the content and the size of each matching member."""
        self._file.seek(0)
        with tarfile.open(fileobj=self._file, mode="r:") as tar:
            while (member := tar.next()) is not None:
                tar.members.clear()  # type: ignore[attr-defined]  # tarfile would keep every header
                if not member.isreg() or {"", ".", ".."} & set(member.name.split("/")):
                    raise BackupError(
                        f"{self.label} is not a Gatehouse backup: {member.name!r} is not a "
                        "regular file with a relative path."
                    )
                if member.name.startswith(prefix):
                    content = cast("IO[bytes]", tar.extractfile(member))
                    yield member.name.removeprefix(prefix), content, member.size

    def read(self, name: str) -> bytes | None:
        """Return a member's content, or None if it does not exist."""
        matches = (content.read() for rest, content, _ in self.iter_members(name) if not rest)
        return next(matches, None)


@contextmanager
def replace_atomically(path: Path, *, partial_name: str = "") -> Iterator[IO[bytes]]:
    """Yield a private file that replaces ``path`` if the block succeeds.

    The next attempt reuses the partial file that a killed process leaves behind.

    Raises:
        BackupError: ``path`` is not a regular file, or another process is writing it.
        OSError: The file cannot be written.
    """
    if path.exists() and not path.is_file():
        raise BackupError(f"{path} is not a regular file. Choose another path.")
    partial = path.with_name(f".{partial_name or path.name}.partial")
    with os.fdopen(os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600), "wb") as file:
        if not _lock(file, partial):
            raise BackupError(f"Another backup is writing {partial}. Wait until it finishes.")
        try:
            file.truncate()
            yield file
            file.flush()
            os.fsync(file.fileno())
            partial.replace(path)
        except BaseException:
            partial.unlink(missing_ok=True)
            raise
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def _lock(file: IO[bytes], path: Path) -> bool:
    """Lock the file, and return whether it is still the one at ``path``."""
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return os.path.samestat(os.fstat(file.fileno()), path.stat())
    except BlockingIOError, FileNotFoundError:
        return False


def write_key_file(path: Path, keys: dict[str, bytes]) -> None:
    """Write keys, by name, to a file that only the current user can read."""
    with replace_atomically(path) as file:
        writer = ArchiveWriter(file)
        for name, value in keys.items():
            writer.add_bytes(name, value)
        writer.finish()


def read_key_file(path: Path) -> dict[str, bytes]:
    """Return the keys in a key file by name.

    Raises:
        BackupError: The file is unreadable, corrupt or not a key file.
    """
    if not (path.is_file() and os.access(path, os.R_OK)):
        raise BackupError(f"The key file {path} does not exist or is not readable.")
    with path.open("rb") as file:
        archive = Archive(file, str(path))
        if archive.read("privacy_key") is None:
            raise BackupError(f"{path} is not a key file. Use the file that backup --keys wrote.")
        members = archive.iter_members()
        return {name: content.read() for name, content, _ in members if name != _CHECKSUM}
