"""Serve the CLI and its checksum without authentication."""

import hashlib
from functools import cache
from pathlib import Path
from typing import Final

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

_FILE: Final = Path(__file__).with_name("gatehouse.py")


@cache
def _load_cli() -> tuple[bytes, str]:
    content = _FILE.read_bytes()
    return content, hashlib.sha256(content).hexdigest()


@require_safe
def download_cli(_request: HttpRequest) -> HttpResponse:
    """Return the CLI script."""
    content, digest = _load_cli()
    headers = {"ETag": f'"{digest}"', "Cache-Control": "no-cache"}
    return HttpResponse(content, content_type="text/x-python; charset=utf-8", headers=headers)


@require_safe
def download_checksum(_request: HttpRequest) -> HttpResponse:
    """Return the script's SHA-256 in the format of ``sha256sum --check``."""
    content = f"{_load_cli()[1]}  gatehouse\n"
    headers = {"Cache-Control": "no-cache"}
    return HttpResponse(content, content_type="text/plain; charset=utf-8", headers=headers)
