"""Running external programs."""

from __future__ import annotations

from typing import Any


def run_process(*command: str) -> Any:
    """Run a program and return the completed process, or None if it cannot be started."""
    import subprocess

    try:
        return subprocess.run(
            command, capture_output=True, text=True, check=False, encoding="utf-8", errors="replace"
        )
    except OSError:
        return None
