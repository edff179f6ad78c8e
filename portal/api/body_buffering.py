"""Buffer a request body so that it can be hashed and then read again by the view."""

import hashlib
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import IO, Any, Final

from django.http import HttpRequest

_BLOCK_BYTES: Final = 256 * 1024
_MAX_MEMORY_BYTES: Final = 1024 * 1024


@contextmanager
def buffer_and_hash_body(request: HttpRequest) -> Iterator[str]:
    """Yield the SHA-256 of the content type and body, leaving the body readable in the block.

    Large bodies are buffered on disk.
    """
    raw_request: Any = request
    original_stream = raw_request._stream  # noqa: SLF001 -- no public API
    with tempfile.SpooledTemporaryFile(max_size=_MAX_MEMORY_BYTES) as buffer:
        digest = _copy_and_hash(request, buffer)
        buffer.seek(0)
        _replace_stream(request, buffer)
        try:
            yield digest
        finally:
            _replace_stream(request, original_stream)


def _copy_and_hash(request: HttpRequest, buffer: IO[bytes]) -> str:
    digest = hashlib.sha256(f"{request.content_type}\n".encode())
    boundary = (request.content_params or {}).get("boundary", "").encode()
    for part in _strip_boundary(boundary, _copy_blocks(request, buffer)):
        digest.update(part)
    return digest.hexdigest()


def _copy_blocks(request: HttpRequest, buffer: IO[bytes]) -> Iterator[bytes]:
    while block := request.read(_BLOCK_BYTES):
        buffer.write(block)
        yield block


def _strip_boundary(boundary: bytes, blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield the body without its multipart boundary, which clients regenerate for each request."""
    if not boundary:
        yield from blocks
        return
    pending = b""
    for block in blocks:
        pending = (pending + block).replace(boundary, b"\n")
        safe_length = max(0, len(pending) - len(boundary) + 1)  # The boundary may span two blocks.
        yield pending[:safe_length]
        pending = pending[safe_length:]
    yield pending


def _replace_stream(request: Any, stream: IO[bytes]) -> None:
    # HttpRequest has no public API to replace its input. Multipart parsing and .body both read
    # _stream.
    request._stream = stream  # noqa: SLF001 -- no public API
    request._read_started = False  # noqa: SLF001 -- no public API
