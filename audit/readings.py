"""Track recently recorded log reads across web processes.

While the shared cache is unavailable, each process uses its own, so a read may be recorded twice
but is never missed. Two concurrent first reads may also both be recorded.
"""

import time
from typing import Final

from django.core.cache import cache

SECONDS: Final = 3600
_MOST: Final = 10_000
_own: Final[dict[str, float]] = {}
"""Expiry times on the monotonic clock."""


def is_remembered(key: str) -> bool:
    """Return whether the read was recorded in the last hour. Does not query the database."""
    if cache.get(key) is not None:
        return True
    # The read is new, or the shared cache is unavailable or was cleared.
    return time.monotonic() < _own.get(key, float("-inf"))


def remember(key: str) -> None:
    """Mark a read as recorded. Call this after the event is committed."""
    cache.set(key, 1, SECONDS)
    if len(_own) >= _MOST:
        forget()
    _own[key] = time.monotonic() + SECONDS


def forget() -> None:
    """Clear this process's local cache."""
    _own.clear()
