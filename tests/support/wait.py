"""Poll for a condition that another process fulfills."""

import time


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
