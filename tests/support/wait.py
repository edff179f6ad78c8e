"""Poll for a condition that another process fulfills."""

import os
import time
from contextlib import suppress

import psutil


def wait_for(condition, seconds: float = 30, every: float = 0.1):
    """Return the first truthy result of ``condition()``, or fail the test on timeout."""
    deadline = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"Condition not met within {seconds} s. Last value: {value!r}")
        time.sleep(every)


def wait_for_exit(group: int) -> None:
    """Wait until no process of a killed process group has a connection or a file open.

    A large process frees its memory before it closes them. Until then, the broker still hands it
    messages, and its port still accepts connections.
    """

    def is_exiting(process: psutil.Process) -> bool:
        with suppress(ProcessLookupError, psutil.NoSuchProcess):
            return os.getpgid(process.pid) == group and (
                process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1
            )
        return False

    wait_for(lambda: not any(map(is_exiting, psutil.process_iter())), every=0.02)
