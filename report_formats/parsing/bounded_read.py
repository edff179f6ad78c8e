"""Size-limited reading and decoding of untrusted uploads."""

import codecs
from collections.abc import Iterator
from typing import BinaryIO, Final

from report_formats.errors import EvidenceRejected

# Expat before 2.6 rescans an unfinished token with every block, so small blocks are slow for a
# report with one huge attribute: 31 MB took 7 s in 64 KiB blocks.
BLOCK_BYTES: Final = 1024 * 1024

# UTF-32 comes before UTF-16 because its byte order mark starts with the same bytes.
_BYTE_ORDER_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_ARCHIVE_SIGNATURES: Final = (
    (b"PK\x03\x04", "a ZIP archive"),
    (b"\x1f\x8b", "a gzip archive"),
    (b"BZh", "a bzip2 archive"),
    (b"\xfd7zXZ", "an xz archive"),
    (b"7z\xbc\xaf", "a 7z archive"),
)


def iter_blocks(stream: BinaryIO, *, limit: int) -> Iterator[bytes]:
    """Yield the stream in blocks. Raise EvidenceRejected if it is empty or exceeds `limit` bytes."""
    bytes_read = 0
    while block := stream.read(BLOCK_BYTES):
        bytes_read += len(block)
        if bytes_read > limit:
            raise EvidenceRejected(f"The report is larger than {format_byte_size(limit)}.")
        yield block
    if not bytes_read:
        raise EvidenceRejected("The report is an empty file.")


def detect_bom_encoding(raw: bytes) -> str:
    """Return the encoding named by the byte order mark, or an empty string if there is none."""
    encodings = (name for mark, name in _BYTE_ORDER_MARKS if raw.startswith(mark) and raw != mark)
    return next(encodings, "")


def read_text(stream: BinaryIO, *, limit: int) -> str:
    """Decode the stream as UTF-8, or in the encoding named by its byte order mark.

    PowerShell 5 writes UTF-16 with a byte order mark when output is redirected with `>`.
    """
    raw = b"".join(iter_blocks(stream, limit=limit))
    if archive_type := next(
        (description for mark, description in _ARCHIVE_SIGNATURES if raw.startswith(mark)), ""
    ):
        raise EvidenceRejected(
            f"The file is {archive_type}. Extract it and upload the reports it contains."
        )
    encoding = detect_bom_encoding(raw)
    try:
        return raw.decode(encoding or "utf-8")
    except UnicodeDecodeError as error:
        name = encoding.removesuffix("-sig").upper() or "UTF-8"
        raise EvidenceRejected(
            f"The report is not valid {name} text (byte {error.start}). Configure the tool to write UTF-8."
        ) from None


def truncate_line(text: str, length: int) -> str:
    """Collapse `text` to one line of at most `length` characters, ending in an ellipsis if cut.

    NUL characters are removed because PostgreSQL cannot store them.
    """
    line = " ".join(text[: length * 4].replace("\0", "").split())
    return line if len(line) <= length else f"{line[: length - 1]}…"


def format_byte_size(size: int) -> str:
    """Format a size in bytes, KiB or MiB."""
    for unit, factor in (("MiB", 1024 * 1024), ("KiB", 1024)):
        if size >= factor:
            return f"{round(size / factor, 1):g} {unit}"
    return f"{size} bytes"
