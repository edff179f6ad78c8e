"""Reading local files and expanding file patterns."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

from integrations.cli.src.errors import WRONG_USE, Stop

if TYPE_CHECKING:
    from collections.abc import Sequence


def read_text(path: str) -> str:
    """Return a file's text; "-" is standard input."""
    if path == "-":
        return sys.stdin.read()
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except (OSError, ValueError) as error:
        raise Stop(WRONG_USE, f"{path} cannot be read: {error}.") from error


def read_bytes(path: str, most: int = -1) -> bytes:
    """Return a file's bytes."""
    try:
        with open(path, "rb") as file:
            return file.read(most)
    except OSError as error:
        raise Stop(WRONG_USE, f"{path} cannot be read: {error}.") from error


def files_named(patterns: Sequence[str]) -> list[str]:
    """Return the files; a pattern that the shell left alone is spelled out here."""
    from glob import glob

    found: list[str] = []
    for pattern in patterns:
        named = [pattern] if os.path.isfile(pattern) else sorted(glob(pattern, recursive=True))
        named = [path for path in named if os.path.isfile(path)]
        if not named:
            raise Stop(
                WRONG_USE, f"There is no file {pattern}. A report that is not there proves nothing."
            )
        found += [path for path in named if path not in found]
    return found
