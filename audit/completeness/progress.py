"""Cache the progress of a running verification, for display only."""

import time
from collections.abc import Iterator
from typing import Final

from django.core.cache import cache

from audit.completeness.entries import Sealed

_KEY: Final = "audit:verification-progress"
_EVERY: Final = 1.0
_FORGOTTEN_AFTER: Final = 60
"""Progress that is not updated within this time is no longer shown."""


def with_progress(entries: Iterator[Sealed], total: int) -> Iterator[Sealed]:
    """Yield the entries and update the progress about once a second."""
    updated_at = time.monotonic()
    _tell(0, total)
    for number, leaf in enumerate(entries, start=1):
        if number % 1000 == 0 and time.monotonic() - updated_at >= _EVERY:
            updated_at = time.monotonic()
            _tell(number, total)
        yield leaf
    _tell(total, total)


def forget() -> None:
    """Clear the stored progress."""
    cache.delete(_KEY)


def progress() -> tuple[int, int] | None:
    """Return the verified and total entry counts, or None if no verification is running."""
    counts: tuple[int, int] | None = cache.get(_KEY)
    return counts


def _tell(done: int, total: int) -> None:
    cache.set(_KEY, (done, total), _FORGOTTEN_AFTER)
