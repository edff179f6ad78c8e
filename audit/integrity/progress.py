"""Cache the progress of a running verification, for display only."""

import time
from collections.abc import Iterator
from typing import Final

from django.core.cache import cache

from audit.integrity.entries import LeafRow

_CACHE_KEY: Final = "audit:verification-progress"
_UPDATE_INTERVAL_SECONDS: Final = 1.0
_CACHE_TTL_SECONDS: Final = 60
"""Progress that is not updated within this time is no longer shown."""


def with_progress(entries: Iterator[LeafRow], total: int) -> Iterator[LeafRow]:
    """Yield the entries and update the progress about once a second."""
    updated_at = time.monotonic()
    _store_progress(0, total)
    for number, leaf in enumerate(entries, start=1):
        if number % 1000 == 0 and time.monotonic() - updated_at >= _UPDATE_INTERVAL_SECONDS:
            updated_at = time.monotonic()
            _store_progress(number, total)
        yield leaf
    _store_progress(total, total)


def clear_progress() -> None:
    cache.delete(_CACHE_KEY)


def get_verification_progress() -> tuple[int, int] | None:
    """Return the verified and total entry counts, or None if no verification is running."""
    counts: tuple[int, int] | None = cache.get(_CACHE_KEY)
    return counts


def _store_progress(done: int, total: int) -> None:
    cache.set(_CACHE_KEY, (done, total), _CACHE_TTL_SECONDS)
