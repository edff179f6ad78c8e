"""Text and JSON output."""

from __future__ import annotations

import json
import re
import sys
from typing import Any


def plain(text: object) -> str:
    """Return a text in one line that no CI takes for a command to itself.

    GitHub and Azure obey lines of a job's log such as ``::add-path::…`` and ``##vso[…]``; reasons and
    comments are written by people.
    """
    line = " ".join("".join(c if c.isprintable() else " " for c in str(text)).split())
    line = re.sub(r"##(?=\[|vso\[)", "# #", line)
    return f": {line[1:]}" if line.startswith("::") else line


class Voice:
    """What the command says: lines for people, or one JSON object on standard output."""

    def __init__(self, *, as_json: bool, quiet: bool) -> None:
        self.as_json = as_json
        self.quiet = quiet
        self.result: dict[str, Any] = {}

    def say(self, text: object) -> None:
        """Tell how it goes."""
        if not self.quiet:
            print(plain(text), file=sys.stderr if self.as_json else sys.stdout, flush=True)

    def item(self, text: object) -> None:
        """Tell one of several things."""
        if not self.quiet:
            print(f"  - {plain(text)}", file=sys.stderr if self.as_json else sys.stdout, flush=True)

    def warn(self, text: object) -> None:
        """Tell what is no reason to stop, also when quiet."""
        print(f"gatehouse: {plain(text)}", file=sys.stderr, flush=True)

    def end(self, status: int) -> int:
        """Write the result, where one was asked for."""
        if self.as_json:
            print(
                json.dumps({**self.result, "exit_status": status}, ensure_ascii=False), flush=True
            )
        return status
