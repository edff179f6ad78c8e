"""Reading files from an untrusted folder or ZIP archive."""

from __future__ import annotations

import hashlib
import io
import os
import stat
import zipfile
import zlib
from collections.abc import Callable, Iterable
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import IO, Any

from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.limits import (
    _FILE_NAME_PATTERN,
    MAX_COMPRESSION_RATIO,
    MAX_FILES,
    MAX_READ_BYTES,
    MAX_TOTAL_BYTES,
)


class FolderSource:
    """The files in a directory. Rejects links and devices and opens nothing outside it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._sizes: dict[str, int] = {}
        for base, folders, files in os.walk(path, followlinks=False):
            for name in [*folders, *files]:
                full_path = os.path.join(base, name)  # noqa: PTH118 -- faster for millions of files
                self._add_file(full_path, os.lstat(full_path))

    def _add_file(self, full_path: str, file_stat: os.stat_result) -> None:
        if stat.S_ISDIR(file_stat.st_mode):
            return
        name = os.path.relpath(full_path, self.path).replace(os.sep, "/")
        if not stat.S_ISREG(file_stat.st_mode):
            raise CheckFailed(f"{name!r:.120} is a link or device instead of a regular file.")
        if len(self._sizes) >= MAX_FILES:
            raise CheckFailed(f"There are more than {MAX_FILES} files.")
        self._sizes[name] = file_stat.st_size

    def names(self) -> Iterable[str]:
        """Return the paths of all files."""
        return self._sizes.keys()

    def has(self, name: str) -> bool:
        """Return whether there is such a file."""
        return name in self._sizes

    def size(self, name: str) -> int:
        """Return a file's size in bytes."""
        return self._sizes[name]

    def open(self, name: str) -> IO[bytes]:
        """Open a file for reading."""
        if name not in self._sizes:
            raise MissingInput(f"{name} is missing.")
        full_path = os.path.join(self.path, *name.split("/"))  # noqa: PTH118 -- a string compared as it is
        return os.fdopen(os.open(full_path, os.O_RDONLY | getattr(os, "O_NOFOLLOW", 0)), "rb")

    def close(self) -> None:
        """Do nothing. A folder has no open resources."""


class ZipSource:
    """The members of a ZIP archive. Unsafe archives are rejected before anything is extracted."""

    def __init__(self, path: str) -> None:
        self.path = path
        try:
            self._zip = zipfile.ZipFile(path)
        except (zipfile.BadZipFile, ValueError, EOFError, NotImplementedError) as error:
            raise CheckFailed(f"Cannot read the ZIP archive: {error}.") from error
        self._members: dict[str, zipfile.ZipInfo] = {}
        try:
            self._reject_bombs(Path(path).stat().st_size)
            for member in self._zip.infolist():
                self._add_member(member)
        except CheckFailed:
            self._zip.close()
            raise

    def _reject_bombs(self, archive_size: int) -> None:
        members = self._zip.infolist()
        if len(members) > MAX_FILES:
            raise CheckFailed(f"The ZIP has more than {MAX_FILES} members.")
        packed = sum(member.compress_size for member in members)
        unpacked = sum(member.file_size for member in members)
        if packed > archive_size:
            raise CheckFailed("The members of the ZIP overlap.")
        if (
            unpacked > MAX_TOTAL_BYTES
            or unpacked > MAX_COMPRESSION_RATIO * archive_size + MAX_READ_BYTES
        ):
            raise CheckFailed(
                f"The ZIP of {archive_size} bytes would expand to {unpacked} bytes. It looks like "
                "a ZIP bomb and was not opened."
            )

    def _add_member(self, member: zipfile.ZipInfo) -> None:
        name = member.orig_filename
        if name != member.filename or not _FILE_NAME_PATTERN.fullmatch(name):
            raise CheckFailed(f"The ZIP has a member with the invalid name {name!r:.120}.")
        if name in self._members:
            raise CheckFailed(f"The ZIP has two members with the name {name}.")
        if member.flag_bits & 1 or member.compress_type not in {0, 8}:
            raise CheckFailed(f"{name} is encrypted or uses an unsupported compression method.")
        kind = stat.S_IFMT(member.external_attr >> 16)
        if kind not in {0, stat.S_IFREG}:
            raise CheckFailed(f"{name} is a link or device instead of a regular file.")
        self._members[name] = member

    def names(self) -> Iterable[str]:
        """Return the paths of all members."""
        return self._members.keys()

    def has(self, name: str) -> bool:
        """Return whether there is such a member."""
        return name in self._members

    def size(self, name: str) -> int:
        """Return a member's declared uncompressed size. Reading stops at that size."""
        return self._members[name].file_size

    def open(self, name: str) -> IO[bytes]:
        """Open a member for reading."""
        if name not in self._members:
            raise MissingInput(f"{name} is missing.")
        return _ZipMemberReader(self._zip, self._members[name])  # type: ignore[return-value]  # the part of a stream that is used

    def close(self) -> None:
        self._zip.close()


class _ZipMemberReader(io.RawIOBase):
    """Reads a ZIP member and reports corruption as a failed check."""

    def __init__(self, archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> None:
        super().__init__()
        self._name = member.filename
        self._inner = self._call_checked(lambda: archive.open(member))

    def _call_checked(self, operation: Callable[[], Any]) -> Any:
        try:
            return operation()
        except (
            zipfile.BadZipFile,
            zlib.error,
            EOFError,
            NotImplementedError,
            RuntimeError,
        ) as error:
            raise CheckFailed(f"{self._name} cannot be unpacked: {error}.") from error

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._call_checked(lambda: self._inner.read(len(buffer)))
        buffer[: len(data)] = data
        return len(data)

    def read(self, size: int = -1) -> bytes:
        return self._call_checked(lambda: self._inner.read(size))  # type: ignore[no-any-return]  # the part of a stream that is used

    def close(self) -> None:
        if not self.closed and hasattr(self, "_inner"):
            self._inner.close()
        super().close()


Source = Any
"""A Folder or a Zip."""


_opened: dict[tuple[str, int], Source] = {}


def open_source(path: str) -> Source:
    """Open a folder or ZIP archive, once per process because file positions cannot be shared."""
    key = (path, os.getpid())
    if key not in _opened:
        _opened[key] = FolderSource(path) if Path(path).is_dir() else ZipSource(path)
    return _opened[key]


def close_sources() -> None:
    for source in _opened.values():
        source.close()
    _opened.clear()


def read_file(source: Source, name: str, limit: int = MAX_READ_BYTES) -> bytes:
    """Return a file's contents.

    Raises:
        MissingInput: The file does not exist.
        CheckFailed: The file exceeds the size limit.
    """
    with closing(source.open(name)) as stream:
        data: bytes = stream.read(limit + 1)
    if len(data) > limit:
        raise CheckFailed(f"{name} is larger than {limit} bytes.")
    return data


def hash_files(path: str, names: list[str]) -> list[tuple[str, str]]:
    """Return each file's SHA-256 hash, or an error message if it is unreadable."""
    source = open_source(path)
    hashes = []
    for name in names:
        digest = hashlib.sha256()
        try:
            with closing(source.open(name)) as stream:
                for chunk in iter(partial(stream.read, 1 << 20), b""):
                    digest.update(chunk)
            hashes.append((name, digest.hexdigest()))
        except (CheckFailed, MissingInput, OSError) as error:
            hashes.append((name, f"cannot read the file ({error})"))
    return hashes
