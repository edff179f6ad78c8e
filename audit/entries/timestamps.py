"""The timestamp format used in the audit log."""

from datetime import UTC, datetime
from typing import overload


@overload
def format_utc(timestamp: datetime) -> str: ...
@overload
def format_utc(timestamp: None) -> None: ...
@overload
def format_utc(timestamp: datetime | None) -> str | None: ...
def format_utc(timestamp: datetime | None) -> str | None:
    """Format a time like ``2026-11-20T12:00:00.123456Z``, always in UTC with microseconds."""
    return (
        None if timestamp is None else timestamp.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    )
