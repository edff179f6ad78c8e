"""Track recently recorded log reads across web processes.

While the shared cache is unavailable, each process uses its own, so a read may be recorded twice
but is never missed. Two concurrent first reads may also both be recorded.
"""

import time
from typing import Final

from django.core.cache import cache

READ_TTL_SECONDS: Final = 3600
_MAX_LOCAL_ENTRIES: Final = 10_000
_local_cache: Final[dict[str, float]] = {}
"""Expiry times on the monotonic clock."""


def is_read_recorded(key: str) -> bool:
    """Return whether the read was recorded in the last hour. Does not query the database."""
    if cache.get(key) is not None:
        return True
    # The read is new, or the shared cache is unavailable or was cleared.
    return time.monotonic() < _local_cache.get(key, float("-inf"))


def mark_read_recorded(key: str) -> None:
    """Mark a read as recorded. Call this after the event is committed."""
    cache.set(key, 1, READ_TTL_SECONDS)
    if len(_local_cache) >= _MAX_LOCAL_ENTRIES:
        clear_local_reads()
    _local_cache[key] = time.monotonic() + READ_TTL_SECONDS


def clear_local_reads() -> None:
    """Clear this process's local cache."""
    _local_cache.clear()
