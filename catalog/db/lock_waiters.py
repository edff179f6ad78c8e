"""Roll back a transaction that changes many objects when it keeps another one waiting.

PostgreSQL holds row locks until the transaction ends, so an all-or-nothing change cannot release them
one by one. It checks for waiters between objects instead, and the caller retries.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Final

from django.db import OperationalError, connection
from psycopg.errors import LockNotAvailable

from catalog.errors import Unavailable

MAX_DELAY: Final = timedelta(seconds=1)
"""How long such a transaction keeps another one waiting, and how long it waits for a lock itself."""

# These transactions share an advisory lock and ignore waiters that hold it. Otherwise two of them could
# interrupt each other at every retry. The one that waits runs into its own lock timeout.
_SHARED_KEY: Final = 1_735_289_204
_HAS_WAITER_SQL: Final = """
WITH locks AS MATERIALIZED (SELECT * FROM pg_locks)
SELECT EXISTS (
    SELECT FROM locks
    WHERE CASE WHEN waitstart <= clock_timestamp() - %s THEN pg_backend_pid() = ANY(pg_blocking_pids(pid)) END
        AND pid NOT IN (SELECT pid FROM locks WHERE locktype = 'advisory' AND classid = 0 AND objid = %s)
)
"""


@contextmanager
def abort_for_waiters(
    message: str, *, at_once: bool = False, queue: str = ""
) -> Iterator[Callable[[], None]]:
    """Yield a check to call after each object. Use it at the start of a transaction.

    Args:
        message: the error for the user.
        at_once: abort for any waiter, instead of one that has waited for ``MAX_DELAY``.
        queue: wait first until no other transaction with this name runs.

    Raises:
        Unavailable: another transaction waits for this one, or this one has waited too long.
    """

    def check() -> None:
        with connection.cursor() as cursor:
            cursor.execute(_HAS_WAITER_SQL, [timedelta() if at_once else MAX_DELAY, _SHARED_KEY])
            if cursor.fetchone()[0]:
                raise Unavailable(message)

    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_advisory_xact_lock_shared(%s)", [_SHARED_KEY])
            if queue:
                cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [queue])
            # It cannot check for waiters while it waits itself.
            timeout = f"{MAX_DELAY.total_seconds()}s"
            cursor.execute("SELECT set_config('lock_timeout', %s, true)", [timeout])
        yield check
    except OperationalError as error:
        if isinstance(error.__cause__, LockNotAvailable):
            raise Unavailable(message) from error
        raise
