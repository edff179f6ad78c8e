"""Text and JSON output."""

from __future__ import annotations

import io
import json
import re
import sys
from typing import Any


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
            print(
                " " * indent + sanitize_log_line(text),
                file=self.progress,
                flush=True,
            )

    def item(self, text: object) -> None:
        """Print a list item."""
        if not self.quiet:
            print(
                f"  - {sanitize_log_line(text)}",
                file=self.progress,
                flush=True,
            )

    def warn(self, text: object) -> None:
        """Print a warning to standard error, even in quiet mode."""
        print(f"gatehouse: {sanitize_log_line(text)}", file=sys.stderr, flush=True)

    def diagnostic(self, text: object) -> None:
        """Print a message that starts with a file and line to standard error, even in quiet mode."""
        print(sanitize_log_line(text), file=sys.stderr, flush=True)

    def finish(self, status: int) -> int:
        """Print the JSON result if requested, and return the exit code."""
        if self.as_json:
            is_utf8 = (sys.stdout.encoding or "").lower() in {"utf-8", "utf8"}
            result = {**self.result, "exit_status": status}
            print(json.dumps(result, ensure_ascii=not is_utf8), flush=True)
        return status
