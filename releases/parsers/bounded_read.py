"""Reading hostile bytes: never more than the limit, never more at once than a block."""

import codecs
from collections.abc import Iterator
from typing import BinaryIO, Final

from releases.parsers.errors import EvidenceRejected

#: Expat before 2.6 reads an unfinished token again with every block, so small blocks make a report
#: of one giant attribute slow: 31 MB took 7 s in blocks of 64 KiB.
BLOCK: Final = 1024 * 1024

#: The longer mark first: that of UTF-32 begins like that of UTF-16.
_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_PACKED: Final = (
    (b"PK\x03\x04", "a ZIP archive"),
    (b"\x1f\x8b", "packed with gzip"),
    (b"BZh", "packed with bzip2"),
    (b"\xfd7zXZ", "packed with xz"),
    (b"7z\xbc\xaf", "a 7z archive"),
)


def blocks(stream: BinaryIO, *, limit: int) -> Iterator[bytes]:
    """Yield what `stream` holds; raise EvidenceRejected as soon as it is longer than `limit`."""
    read = 0
    while block := stream.read(BLOCK):
        read += len(block)
        if read > limit:
            raise EvidenceRejected(f"The report is larger than {size_in_words(limit)}.")
        yield block
    if not read:
        raise EvidenceRejected("The report is an empty file.")


def encoding_marked(raw: bytes) -> str:
    """Return the encoding that a byte-order mark before the text names; empty without one."""
    marked = (name for mark, name in _MARKS if raw.startswith(mark) and raw != mark)
    return next(marked, "")


def read_text(stream: BinaryIO, *, limit: int) -> str:
    """Return the text in `stream`: UTF-8, or what its byte-order mark says.

    PowerShell 5 writes UTF-16 with a mark wherever the output of a tool is sent into a file by `>`.
    """
    raw = b"".join(blocks(stream, limit=limit))
    if packed := next((what for mark, what in _PACKED if raw.startswith(mark)), ""):
        raise EvidenceRejected(f"This is {packed}. Unpack it, and send the reports in it.")
    encoding = encoding_marked(raw)
    try:
        return raw.decode(encoding or "utf-8")
    except UnicodeDecodeError as error:
        name = encoding.removesuffix("-sig").upper() or "UTF-8"
        raise EvidenceRejected(
            f"The report is not {name} text (byte {error.start}). Let the tool write UTF-8."
        ) from None


def clip(text: str, length: int) -> str:
    """Return `text` on one line, cut to `length` characters with an ellipsis; PostgreSQL keeps no NUL."""
    line = " ".join(text[: length * 4].replace("\0", "").split())
    return line if len(line) <= length else f"{line[: length - 1]}…"


def size_in_words(octets: int) -> str:
    """Return a size as people say it."""
    for unit, factor in (("MiB", 1024 * 1024), ("KiB", 1024)):
        if octets >= factor:
            return f"{round(octets / factor, 1):g} {unit}"
    return f"{octets} bytes"
