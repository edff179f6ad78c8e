"""Limits on the size and the file names of untrusted input."""

from __future__ import annotations

import re

MAX_READ_BYTES = 16 * 1024 * 1024
"""The largest amount of data that is read into memory at once."""

MAX_FILES = 5_000_000
MAX_TOTAL_BYTES = 64 * 1024**3
MAX_COMPRESSION_RATIO = 250
"""Packs contain text, so a higher compression ratio indicates a ZIP bomb."""

_FILE_NAME_PATTERN = re.compile(
    r"[A-Za-z0-9_][A-Za-z0-9._-]{0,199}(?:/[A-Za-z0-9_][A-Za-z0-9._-]{0,199}){0,12}"
)
