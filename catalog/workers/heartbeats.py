"""Heartbeats of processes that cannot be probed. Stored in the cache, because a lost one is soon resent."""

from typing import Final

from django.core.cache import cache

HEARTBEAT_TTL_SECONDS: Final = 120
"""Seconds without a heartbeat until a process counts as down."""


def send_heartbeat(process: str) -> None:
    """Record that the process is running."""
    cache.set(f"heartbeat:{process}", 1, HEARTBEAT_TTL_SECONDS)


def is_alive(process: str) -> bool:
    """Return whether the process sent a heartbeat recently."""
    return cache.has_key(f"heartbeat:{process}")
