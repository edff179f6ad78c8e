"""Startup timeout and error for the control plane."""

import time
from collections.abc import Callable
from typing import Final

STARTUP_TIMEOUT_SECONDS: Final = 60.0


class StartupError(Exception):
    """A process exited or is not responding. The message includes its last log line."""


def wait_until(condition: Callable[[], bool], description: str) -> None:
    """Poll until ``condition`` returns true.

    Raises:
        StartupError: the wait timed out. ``description`` says what was expected.
    """
    deadline = time.monotonic() + STARTUP_TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise StartupError(
                f"Timed out after {STARTUP_TIMEOUT_SECONDS:.0f} s waiting for {description}."
            )
        time.sleep(0.1)
