"""Retry delays: exponential backoff, jitter and the Retry-After header. All values are seconds."""

import secrets
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Final

_MAX_DOUBLINGS: Final = 32
"""Prevents a float overflow after a very long outage."""


def backoff(failures: int, *, initial: float, maximum: float) -> float:
    """Return the delay after consecutive failures: ``initial``, then doubling up to ``maximum``."""
    return min(initial * (1 << min(max(failures - 1, 0), _MAX_DOUBLINGS)), maximum)


def jitter(delay: float) -> float:
    """Shorten a delay randomly by up to half, so that clients that failed together do not retry together."""
    return secrets.SystemRandom().uniform(delay / 2, delay)


def parse_retry_after(header: str) -> float | None:
    """Return the delay in a Retry-After header (RFC 9110, 10.2.3), or None if it is empty or invalid."""
    if header.isascii() and header.isdecimal():
        return float(header[:9])
    try:
        retry_at = parsedate_to_datetime(header)
    except ValueError, OverflowError:
        return None
    retry_at = retry_at if retry_at.tzinfo else retry_at.replace(tzinfo=UTC)
    return max((retry_at - datetime.now(UTC)).total_seconds(), 0.0)
