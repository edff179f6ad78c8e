"""Serialize calendar writes with deployment starts, so that a freeze takes effect either before or after.

A worker takes the shared lock first when it claims a deployment. Writers take the exclusive lock
and wait a few milliseconds for claims in progress, and later claims see the write. PostgreSQL
releases these advisory locks when the transaction ends.
"""

from typing import Final

from django.db import connection

_LOCK_KEY: Final = 0x6361_6C65_6E64_6172
"""``calendar`` in ASCII. Any unique number would do."""


def lock_calendar_exclusive() -> None:
    """Wait for claims in progress, and block new ones until this transaction ends."""
    _acquire("pg_advisory_xact_lock")


def lock_calendar_shared() -> None:
    """Block calendar writes until this transaction ends."""
    _acquire("pg_advisory_xact_lock_shared")


def _acquire(function: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT {function}(%s)", [_LOCK_KEY])
