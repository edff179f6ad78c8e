"""Signs of life of the processes that nobody can call. They are kept in the cache: a lost one comes again."""

from typing import Final

from django.core.cache import cache

SILENT_AFTER: Final = 120
"""Seconds."""


def send_heartbeat(process: str) -> None:
    """Say that the process does its work."""
    cache.set(f"heartbeat:{process}", 1, SILENT_AFTER)


def is_alive(process: str) -> bool:
    """Return whether it said so lately."""
    return cache.has_key(f"heartbeat:{process}")
