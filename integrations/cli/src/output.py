"""Text and JSON output."""

from __future__ import annotations

import io
import json
import os
import re
import sys
from typing import Any, TextIO


def sanitize_log_line(text: object) -> str:
    """Return the text as one line that no CI system interprets as a command.

    GitHub and Azure execute log lines such as ``::add-path::…`` and ``##vso[…]``, and reasons and
    comments are user input.
    """
    line = " ".join("".join(char if char.isprintable() else " " for char in str(text)).split())
    line = re.sub(r"##(?=\[|vso\[)", "# #", line)
    return f": {line[1:]}" if line.startswith("::") else line


def escape_unencodable_output() -> None:
    """Write characters that the output's encoding lacks as escapes, instead of failing."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def write_line(line: str, stream: TextIO) -> None:
    """Print a line. If the reader has gone, as in ``status | head``, the command continues silently."""
    try:
        print(line, file=stream, flush=True)
    except BrokenPipeError:
        discard_output(stream)


def discard_output(stream: TextIO) -> None:
    """Send the rest of the stream's output to the null device, including what is flushed at exit."""
    with open(os.devnull, "wb") as null:
        os.dup2(null.fileno(), stream.fileno())


class Console:
    """Writes progress messages, and in JSON mode one result object to standard output."""

    def __init__(self, *, as_json: bool, quiet: bool) -> None:
        self.as_json = as_json
        self.quiet = quiet
        self.progress = sys.stderr if as_json else sys.stdout
        self.result: dict[str, Any] = {}

    def info(self, text: object, *, indent: int = 0) -> None:
        """Print a progress message."""
        if not self.quiet:
            write_line(" " * indent + sanitize_log_line(text), self.progress)

    def item(self, text: object) -> None:
        """Print a list item."""
        if not self.quiet:
            write_line(f"  - {sanitize_log_line(text)}", self.progress)

    def warn(self, text: object) -> None:
        """Print a warning to standard error, even in quiet mode."""
        write_line(f"gatehouse: {sanitize_log_line(text)}", sys.stderr)

    def diagnostic(self, text: object) -> None:
        """Print a message that starts with a file and line to standard error, even in quiet mode."""
        write_line(sanitize_log_line(text), sys.stderr)

    def finish(self, status: int) -> int:
        """Print the JSON result if requested, and return the exit code."""
        if self.as_json:
            is_utf8 = (sys.stdout.encoding or "").lower() in {"utf-8", "utf8"}
            result = {**self.result, "exit_status": status}
            write_line(json.dumps(result, ensure_ascii=not is_utf8), sys.stdout)
        return status
