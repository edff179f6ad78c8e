"""Read a ZIP archive one member at a time, within limits.

``zipfile`` keeps the whole directory in memory, which is over 100 MB for npm's archive, and has no
limit on it. The format is https://pkware.cachefly.net/webdocs/casestudies/APPNOTE.TXT, section 4.3.
"""

import os
import struct
import zlib
from collections.abc import Iterator
from typing import IO, Final, NamedTuple

from deployments.advisories.errors import FeedError

MAX_MEMBERS: Final = 1_000_000
MAX_MEMBER_BYTES: Final = 20 * 2**20
MAX_EXPANSION: Final = 100
"""How many times larger than the archive its contents may be, beyond one member's limit."""

_END: Final = struct.Struct("<12xLL2x")
_DIRECTORY_ENTRY: Final = struct.Struct("<4s6xH4xLLLHHH8xL")
_LOCAL_HEADER: Final = struct.Struct("<26xHH")
_END_64: Final = struct.Struct("<4s36xQQ20x")
_IN_EXTRA_FIELD: Final = 0xFFFFFFFF
_DAMAGED: Final = "The archive is truncated, damaged or not a ZIP file."


class Member(NamedTuple):
    """An entry of the archive's directory."""

    name: str
    method: int
    crc: int
    size: int
    packed_size: int
    offset: int


def iter_members(file: IO[bytes]) -> Iterator[Member]:
    """Yield the members, or raise ``FeedError``."""
    allowance = file.seek(0, os.SEEK_END) * MAX_EXPANSION + MAX_MEMBER_BYTES
    try:
        remaining = _seek_directory(file)
        for _ in range(MAX_MEMBERS + 1):
            if remaining <= 0:
                return
            signature, method, crc, packed, size, name, extra, comment, offset = (
                _DIRECTORY_ENTRY.unpack(file.read(_DIRECTORY_ENTRY.size))
            )
            if signature != b"PK\x01\x02":
                raise FeedError(_DAMAGED)
            rest = file.read(name + extra + comment)
            remaining -= _DIRECTORY_ENTRY.size + len(rest)
            if _IN_EXTRA_FIELD in (size, packed, offset):
                size, packed, offset = _read_zip64(rest[name:], size, packed, offset)
            allowance -= size + packed
            if allowance < 0 or size > MAX_MEMBER_BYTES or packed > MAX_MEMBER_BYTES:
                raise FeedError("The archive's contents are too large.")
            yield Member(rest[:name].decode(errors="replace"), method, crc, size, packed, offset)
    except struct.error, ValueError, OverflowError:
        raise FeedError(_DAMAGED) from None
    raise FeedError(f"The archive has more than {MAX_MEMBERS:,} files.")


def read_member(file: IO[bytes], member: Member) -> bytes:
    """Return a stored or deflated member without moving the file's position, or raise ``FeedError``."""
    try:
        header = os.pread(file.fileno(), _LOCAL_HEADER.size, member.offset)
        start = member.offset + len(header) + sum(_LOCAL_HEADER.unpack(header))
        content = os.pread(file.fileno(), member.packed_size, start)
        if member.method:
            content = zlib.decompressobj(-zlib.MAX_WBITS).decompress(content, member.size + 1)
    except struct.error, zlib.error, OverflowError:
        raise FeedError(_DAMAGED) from None
    if (len(content), zlib.crc32(content)) != (member.size, member.crc):
        raise FeedError(_DAMAGED)
    return content


def _seek_directory(file: IO[bytes]) -> int:
    """Move from the end of the file to the directory, and return its size."""
    file.seek(max(0, file.tell() - 2**17))
    tail = file.read()
    end = tail.rindex(b"PK\x05\x06")
    size, offset = _END.unpack_from(tail, end)
    if _IN_EXTRA_FIELD in (size, offset):
        _, size, offset = _END_64.unpack_from(tail, end - _END_64.size)
    file.seek(offset)
    return int(size)


def _read_zip64(extra: bytes, *values: int) -> Iterator[int]:
    position = 0
    while (field := struct.unpack_from("<HH", extra, position))[0] != 1:
        position += 4 + field[1]
    for value in values:
        if value == _IN_EXTRA_FIELD:
            yield struct.unpack_from("<Q", extra, position + 4)[0]
            position += 8
        else:
            yield value
