"""A reproducible ZIP writer: members are sorted by name and have a fixed timestamp.

Members are compressed into temporary files and assembled at the end, because the manifest comes
first and needs every hash. Uses ZIP64 where necessary (APPNOTE 4.3).
"""

import hashlib
import struct
import tempfile
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import IO, BinaryIO, Final

COMPRESSION_LEVEL: Final = 3
"""Twice as fast as zlib level 6, for about 10% more bytes on this kind of text."""

_CHUNK: Final = 1 << 20
_DEFLATED: Final = 8
_ZIP64: Final = 45
_MAX_UINT32: Final = 0xFFFFFFFF
_MAX_UINT16: Final = 0xFFFF
_DOS_TIME: Final = (0, (1 << 5) | 1)
"""Midnight on January 1, 1980, the ZIP epoch."""
_REGULAR_FILE: Final = 0o100644 << 16
_MADE_BY_UNIX: Final = (3 << 8) | _ZIP64

_LOCAL: Final = struct.Struct("<IHHHHHIIIHH")
_CENTRAL: Final = struct.Struct("<IHHHHHHIIIHHHHHII")
_END: Final = struct.Struct("<IHHHHIIH")
_END_64: Final = struct.Struct("<IQHHIIQQQQ")
_LOCATOR: Final = struct.Struct("<IIQI")


@dataclass(frozen=True)
class ZipMember:
    """An archive member. ``start`` and ``packed`` locate its compressed bytes in a temporary file."""

    name: str
    sha256: str
    crc: int
    size: int
    packed: int
    start: int


class ZipMemberWriter:
    """Compresses and hashes one member."""

    def __init__(self, spool: BinaryIO) -> None:
        self._aside = spool
        self._deflate = zlib.compressobj(COMPRESSION_LEVEL, zlib.DEFLATED, -15)
        self._sha256 = hashlib.sha256()
        self._crc = self.size = self.packed = 0

    def write(self, data: bytes) -> None:
        self._sha256.update(data)
        self._crc = zlib.crc32(data, self._crc)
        self.size += len(data)
        self._put(self._deflate.compress(data))

    def _put(self, data: bytes) -> None:
        self.packed += len(data)
        self._aside.write(data)

    def finish(self, name: str, start: int) -> ZipMember:
        """Flush the compressor and return the member's metadata."""
        self._put(self._deflate.flush())
        digest = self._sha256.hexdigest()
        return ZipMember(name, digest, self._crc, self.size, self.packed, start)


class PackZipArchive:
    """Collects members in any order and keeps their content on disk. ``assemble`` writes the ZIP."""

    def __init__(self, scratch: str | None = None) -> None:
        """Use temporary files in ``scratch``, or in the system's temporary directory."""
        self._scratch = scratch
        self._members: dict[str, tuple[ZipMember, BinaryIO]] = {}
        self._shared: BinaryIO = tempfile.TemporaryFile(dir=scratch)  # noqa: SIM115 -- owned, and closed by close()
        self._own: list[BinaryIO] = []

    def add(self, name: str, data: bytes) -> None:
        start = self._shared.tell()
        writer = ZipMemberWriter(self._shared)
        writer.write(data)
        self._register(writer.finish(name, start), self._shared)

    @contextmanager
    def open_member(self, name: str) -> Iterator[ZipMemberWriter]:
        """Yield a writer for a new file. Several writers can be open at once."""
        member_spool: BinaryIO = tempfile.TemporaryFile(dir=self._scratch)  # noqa: SIM115 -- read by ``assemble``
        self._own.append(member_spool)
        writer = ZipMemberWriter(member_spool)
        yield writer
        self._register(writer.finish(name, 0), member_spool)

    def copy(self, name: str, stream: IO[bytes]) -> None:
        with self.open_member(name) as writer:
            while chunk := stream.read(_CHUNK):
                writer.write(chunk)

    def _register(self, member: ZipMember, spool: BinaryIO) -> None:
        if member.name in self._members:
            raise ValueError(f"{member.name} was added twice.")
        self._members[member.name] = member, spool

    @property
    def hashes(self) -> dict[str, str]:
        """The SHA-256 of each member (hexadecimal), by name."""
        return {name: member.sha256 for name, (member, _) in self._members.items()}

    @property
    def manifest(self) -> bytes:
        """The lines that ``sha256sum --check`` reads, one per member, by name."""
        members = sorted(self._members)
        return "".join(f"{self._members[name][0].sha256}  {name}\n" for name in members).encode()

    def assemble(self, out: IO[bytes]) -> tuple[str, int]:
        """Write the ZIP; return its SHA-256 (hexadecimal) and its size in bytes."""
        writer = _HashingWriter(out)
        central = []
        for name in sorted(self._members):
            member, spool = self._members[name]
            central.append((member, writer.size))
            writer.write(_local_header(member))
            spool.seek(member.start)
            _copy(spool, writer, member.packed)
        directory_offset = writer.size
        for member, offset in central:
            writer.write(_central_header(member, offset))
        writer.write(_end_records(len(central), directory_offset, writer.size - directory_offset))
        return writer.sha256.hexdigest(), writer.size

    def close(self) -> None:
        """Discard the temporary files."""
        for spool in (self._shared, *self._own):
            # Flushing fails on a full disk, but the file is being discarded anyway.
            with suppress(OSError):
                spool.close()


class _HashingWriter:
    def __init__(self, out: IO[bytes]) -> None:
        self._out = out
        self.sha256 = hashlib.sha256()
        self.size = 0

    def write(self, data: bytes) -> None:
        self._out.write(data)
        self.sha256.update(data)
        self.size += len(data)


def _copy(source: BinaryIO, out: _HashingWriter, length: int) -> None:
    while length:
        data = source.read(min(_CHUNK, length))
        if not data:
            raise OSError("A temporary pack file was truncated because the disk is full.")
        out.write(data)
        length -= len(data)


def _local_header(member: ZipMember) -> bytes:
    name = member.name.encode("ascii")
    large = max(member.size, member.packed) >= _MAX_UINT32
    extra = struct.pack("<HHQQ", 1, 16, member.size, member.packed) if large else b""
    sizes = (_MAX_UINT32, _MAX_UINT32) if large else (member.packed, member.size)
    header = _LOCAL.pack(
        0x04034B50, _ZIP64 if large else 20, 0, _DEFLATED, *_DOS_TIME, member.crc, *sizes,
        len(name), len(extra),
    )  # fmt: skip
    return header + name + extra


def _central_header(member: ZipMember, offset: int) -> bytes:
    name = member.name.encode("ascii")
    values = [member.size, member.packed, offset]
    extra = b"".join(struct.pack("<Q", value) for value in values if value >= _MAX_UINT32)
    if extra:
        extra = struct.pack("<HH", 1, len(extra)) + extra
    size, packed, at = (min(value, _MAX_UINT32) for value in values)
    header = _CENTRAL.pack(
        0x02014B50, _MADE_BY_UNIX, _ZIP64 if extra else 20, 0, _DEFLATED, *_DOS_TIME, member.crc,
        packed, size, len(name), len(extra), 0, 0, 0, _REGULAR_FILE, at,
    )  # fmt: skip
    return header + name + extra


def _end_records(number: int, directory_offset: int, length: int) -> bytes:
    last = _END.pack(
        0x06054B50, 0, 0, min(number, _MAX_UINT16), min(number, _MAX_UINT16), min(length, _MAX_UINT32),
        min(directory_offset, _MAX_UINT32), 0,
    )  # fmt: skip
    if number < _MAX_UINT16 and directory_offset < _MAX_UINT32 and length < _MAX_UINT32:
        return last
    zip64_record = _END_64.pack(
        0x06064B50, 44, _MADE_BY_UNIX, _ZIP64, 0, 0, number, number, length, directory_offset
    )
    return zip64_record + _LOCATOR.pack(0x07064B50, 0, directory_offset + length, 1) + last
