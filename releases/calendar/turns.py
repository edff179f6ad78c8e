"""Serialize calendar writes with deployment starts, so that a freeze takes effect either before or after.

A worker takes the shared lock first when it claims a deployment. Writers take the exclusive lock
and wait a few milliseconds for claims in progress, and later claims see the write. PostgreSQL
releases these advisory locks when the transaction ends.
"""

from typing import Final

from django.db import connection

_KEY: Final = 0x6361_6C65_6E64_6172
"""``calendar`` in ASCII. Any unique number would do."""


def write_calendar() -> None:
    """Wait for claims in progress, and block new ones until this transaction ends."""
    _take("pg_advisory_xact_lock")


def read_calendar_to_begin() -> None:
    """Block calendar writes until this transaction ends."""
    _take("pg_advisory_xact_lock_shared")


def _take(function: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT {function}(%s)", [_KEY])
