"""Backdate the demo's history.

The database timestamps every audit event, and the application cannot override that. The demo loader
therefore connects as the schema owner and temporarily patches the trigger function to read an
offset from the session. It then restores the original function, which ``audit_doctor`` verifies.
The first audit event after the demo history records that the history is fictional.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from unittest.mock import patch

import psycopg
from django.db import connection
from django.utils import timezone

_TRIGGER_FUNCTION = "audit_compose_entry()"
_CLOCK_SQL = "clock_timestamp()"
_OFFSET_CLOCK_SQL = (
    "clock_timestamp() + coalesce(nullif(current_setting('gatehouse.demo_offset', true), ''), '0')"
    "::interval"
)


@contextmanager
def allow_backdating(owner_url: str) -> Iterator[None]:
    """Temporarily let database sessions apply an offset to audit event timestamps."""
    with psycopg.connect(owner_url, autocommit=True) as owner:
        original = _get_trigger_definition(owner)
        owner.execute(original.replace(_CLOCK_SQL, _OFFSET_CLOCK_SQL).encode())
        try:
            yield
        finally:
            owner.execute(original.encode())


def _get_trigger_definition(owner: psycopg.Connection) -> str:
    row = owner.execute(
        "SELECT pg_get_functiondef(%s::regprocedure)", [_TRIGGER_FUNCTION]
    ).fetchone()
    if row is None:
        raise RuntimeError("The audit triggers are missing. Run the migrations first.")
    # A killed loader may have left the patched function in place, so undo the patch.
    return str(row[0]).replace(_OFFSET_CLOCK_SQL, _CLOCK_SQL)


class RealClock:
    """A clock that does not backdate, used when there is no schema owner connection."""

    @contextmanager
    def at(self, _timestamp: datetime) -> Iterator[None]:
        """Ignore the timestamp and use the current time."""
        yield

    def advance(self, **duration: float) -> None:
        """Do nothing, because the real clock cannot be advanced."""


class BackdatedClock(RealClock):
    """A clock that can be set to a past time and advanced between demo steps."""

    def __init__(self) -> None:
        self._real_now = timezone.now
        self._offset = timedelta()

    @contextmanager
    def at(self, timestamp: datetime) -> Iterator[None]:
        """Start the clock at the given timestamp, in both Python and the database."""
        self._set_offset(timestamp - self._real_now())
        try:
            with patch.object(timezone, "now", lambda: self._real_now() + self._offset):
                yield
        finally:
            self._set_offset(timedelta())

    def advance(self, **duration: float) -> None:
        """Advance the clock by a duration such as ``hours=2``."""
        self._set_offset(self._offset + timedelta(**duration))

    def _set_offset(self, offset: timedelta) -> None:
        self._offset = offset
        with connection.cursor() as cursor:
            seconds = f"{offset.total_seconds():.6f} seconds"
            cursor.execute("SELECT set_config('gatehouse.demo_offset', %s, false)", [seconds])
