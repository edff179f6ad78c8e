"""Recognize PNG and JPEG images by their content."""

import struct
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path
from typing import Final, NamedTuple

MAX_PIXELS: Final = 16_000_000
MAX_SIDE: Final = 10_000
_PNG_SIGNATURE: Final = b"\x89PNG\r\n\x1a\n"
_MAX_BYTES_PER_PIXEL: Final = 8
_JPEG_FRAME_MARKERS: Final = frozenset({0xFFC0, 0xFFC1, 0xFFC2})
_JPEG_SCAN_MARKER: Final = 0xFFDA
_DAMAGED: Final = "truncated or damaged"
_TEST_DOCUMENT: Final = """#set document(title: "Image", date: datetime(year: 2000, month: 1, day: 1))
#image("image", alt: "Image", width: 5cm, height: 5cm, fit: "contain")"""
_RENDER: Final = """import typst
typst.compile("image.typ", pdf_standards=["a-2a", "ua-1"], ignore_system_fonts=True)"""


class ImageRejected(Exception):
    """The message is a short phrase that says what is wrong with the file."""


class RasterImage(NamedTuple):
    format: str
    """``png`` or ``jpeg``."""
    width: int
    height: int


def inspect_image(content: bytes) -> RasterImage:
    """Return the format and size. The size is checked before anything is decompressed.

    Raises:
        ImageRejected: It is not a complete PNG or JPEG image within the limits.
    """
    try:
        if content.startswith(_PNG_SIGNATURE):
            image = _inspect_png(content)
        elif content.startswith(b"\xff\xd8\xff"):
            image = _inspect_jpeg(content)
        else:
            raise ImageRejected("not a PNG or JPEG image")
    except (struct.error, zlib.error) as error:
        raise ImageRejected(_DAMAGED) from error
    _decode(content)
    return image


def _check_size(image: RasterImage) -> RasterImage:
    if image.width * image.height > MAX_PIXELS or max(image.width, image.height) > MAX_SIDE:
        raise ImageRejected(f"more than {MAX_PIXELS:,} pixels, or {MAX_SIDE:,} on one side")
    return image


def _inspect_png(content: bytes) -> RasterImage:
    kind, width, height = struct.unpack_from(">4sII", content, 12)
    if kind != b"IHDR":
        raise ImageRejected(_DAMAGED)
    image = _check_size(RasterImage("png", width, height))
    offset, pixels = len(_PNG_SIGNATURE), bytearray()
    while kind != b"IEND":
        length, kind = struct.unpack_from(">I4s", content, offset)
        data, checksum = struct.unpack_from(f">{length}sI", content, offset + 8)
        if zlib.crc32(kind + data) != checksum:
            raise ImageRejected(_DAMAGED)
        if kind == b"acTL":  # a browser and a PDF would show different frames
            raise ImageRejected("animated")
        if kind == b"IDAT":
            pixels += data
        offset += length + 12
    stream = zlib.decompressobj()
    stream.decompress(pixels, (width + 1) * (height + 1) * _MAX_BYTES_PER_PIXEL)
    if not stream.eof or offset != len(content):
        raise ImageRejected(_DAMAGED)
    return image


def _inspect_jpeg(content: bytes) -> RasterImage:
    offset, marker, frames = 2, 0, []
    while marker != _JPEG_SCAN_MARKER:
        marker, length = struct.unpack_from(">HH", content, offset)
        if not 0xFFC0 <= marker < 0xFFFF:  # noqa: PLR2004 -- the range of markers
            raise ImageRejected(_DAMAGED)
        if marker in _JPEG_FRAME_MARKERS:
            height, width = struct.unpack_from(">HH", content, offset + 5)
            frames.append(RasterImage("jpeg", width, height))
        offset += length + 2
    if len(frames) != 1 or not content.endswith(b"\xff\xd9"):
        raise ImageRejected(_DAMAGED)
    return _check_size(frames[0])


def _decode(content: bytes) -> None:
    """Decode it with the renderer of evidence packs, so that a stored image cannot fail a pack.

    The renderer keeps decoded images in memory, so it runs in a process of its own.
    """
    with tempfile.TemporaryDirectory(prefix="gatehouse-image-") as folder:
        Path(folder, "image").write_bytes(content)
        Path(folder, "image.typ").write_text(_TEST_DOCUMENT)
        try:
            subprocess.run(  # noqa: S603 -- a constant command
                [sys.executable, "-c", _RENDER],
                cwd=folder,
                check=True,
                capture_output=True,
                timeout=60,
            )
        except subprocess.SubprocessError as error:
            raise ImageRejected("cannot be decoded") from error
