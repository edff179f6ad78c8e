"""Reading local files and expanding file patterns."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.output import discard_output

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
        raise CommandError(EXIT_USAGE, f"Cannot read {path}: {error}.") from error


def read_bytes(path: str, max_bytes: int = -1) -> bytes:
    """Return a file's bytes."""
    try:
        with open(path, "rb") as file:
            return file.read(max_bytes)
    except OSError as error:
        raise CommandError(EXIT_USAGE, f"Cannot read {path}: {error}.") from error


def expand_file_patterns(
    patterns: Sequence[str], hint: str = "Check that the report was generated."
) -> list[str]:
    """Return the files that match the patterns, expanding globs that the shell did not."""
    from glob import glob

    paths: list[str] = []
    for pattern in patterns:
        matches = [pattern] if os.path.isfile(pattern) else sorted(glob(pattern, recursive=True))
        matches = [path for path in matches if os.path.isfile(path)]
        if not matches:
            raise CommandError(EXIT_USAGE, f"No file matches {pattern}. {hint}")
        paths += matches
    return list(dict.fromkeys(paths))


def write_output(path: str, content: bytes) -> None:
    """Write a file, or standard output if the path is empty or ``-``."""
    if path in ("", "-"):
        try:
            sys.stdout.buffer.write(content)
            sys.stdout.buffer.flush()
        except BrokenPipeError:
            discard_output(sys.stdout)
        return
    try:
        with open(path, "wb") as file:
            file.write(content)
    except OSError as error:
        raise CommandError(EXIT_USAGE, f"Cannot write {path}: {error}.") from error
