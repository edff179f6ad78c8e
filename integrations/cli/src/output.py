"""Text and JSON output."""

from __future__ import annotations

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


class Console:
    """Writes progress messages, and in JSON mode one result object to standard output."""

    def __init__(self, *, as_json: bool, quiet: bool) -> None:
        self.as_json = as_json
        self.quiet = quiet
        self.result: dict[str, Any] = {}

    def info(self, text: object, *, indent: int = 0) -> None:
        """Print a progress message."""
        if not self.quiet:
            print(
                " " * indent + sanitize_log_line(text),
                file=sys.stderr if self.as_json else sys.stdout,
                flush=True,
            )

    def item(self, text: object) -> None:
        """Print a list item."""
        if not self.quiet:
            print(
                f"  - {sanitize_log_line(text)}",
                file=sys.stderr if self.as_json else sys.stdout,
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
            print(
                json.dumps({**self.result, "exit_status": status}, ensure_ascii=False), flush=True
            )
        return status
