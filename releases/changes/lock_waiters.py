"""Roll back a transaction that changes many objects when it keeps another one waiting.

PostgreSQL holds row locks until the transaction ends, so an all-or-nothing change cannot release them
one by one. It checks for waiters between objects instead. Rollbacks and emergency changes interrupt it
at once. Other work waits for a limited time, so that the change can finish on a busy installation.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Final

from django.db import OperationalError, connection
from django.utils import timezone
from psycopg.errors import LockNotAvailable

from catalog.errors import Unavailable
from releases.models import ChangeKind, ChangeRequest
from releases.states import APPROVED_STATES, STARTED_STATES

MAX_DELAY: Final = timedelta(seconds=6)
"""How long such a transaction keeps other work waiting, which times out after 10 seconds."""
LOCK_TIMEOUT: Final = "1s"
"""How long it waits for a lock itself. It cannot check for waiters meanwhile."""
_URGENT_FOR: Final = timedelta(minutes=1)

# These transactions share an advisory lock and ignore waiters that hold it. Otherwise two of them could
# interrupt each other at every retry. The one that waits runs into its own lock timeout.
_SHARED_KEY: Final = 1_735_289_204
_URGENT_KEY: Final = 1_735_289_205
_WAITERS_SQL: Final = f"""
WITH locks AS MATERIALIZED (SELECT * FROM pg_locks),
    marks AS (SELECT pid, objid FROM locks WHERE locktype = 'advisory' AND classid = 0)
SELECT clock_timestamp() - min(waitstart), bool_or(pid IN (SELECT pid FROM marks WHERE objid = {_URGENT_KEY}))
FROM locks
WHERE CASE WHEN waitstart IS NOT NULL THEN pg_backend_pid() = ANY(pg_blocking_pids(pid)) END
    AND pid NOT IN (SELECT pid FROM marks WHERE objid = {_SHARED_KEY})
"""  # noqa: S608 -- composed of constants


def mark_as_urgent() -> None:
    """Make the current transaction interrupt those that it waits for. Call it before locking."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock_shared(%s)", [_URGENT_KEY])


def must_give_way(max_delay: timedelta) -> bool:
    """Return whether a transaction that waits for this one is urgent, or has waited that long."""
    with connection.cursor() as cursor:
        cursor.execute(_WAITERS_SQL)
        waited, is_urgent = cursor.fetchone()
    return waited is not None and (is_urgent or waited >= max_delay or _is_recovery_under_way())


def _is_recovery_under_way() -> bool:
    """Return whether a waiter may be deploying a rollback or an emergency change."""
    recent = ChangeRequest.objects.filter(
        state__in=(*APPROVED_STATES, *STARTED_STATES), state_since__gt=timezone.now() - _URGENT_FOR
    )
    return recent.exclude(kind=ChangeKind.PROMOTION).exists()


@contextmanager
def abort_for_waiters(
    message: str, *, max_delay: timedelta | None = None, queue: str = ""
) -> Iterator[Callable[[], None]]:
    """Yield a check to call after each object. Use it at the start of a transaction.

    Args:
        message: the error for the user.
        max_delay: replaces ``MAX_DELAY``.
        queue: wait first until no other transaction with this name runs.

    Raises:
        Unavailable: another transaction waits for this one, or this one has waited too long.
    """

    def check() -> None:
        if must_give_way(MAX_DELAY if max_delay is None else max_delay):
            raise Unavailable(message)

    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_advisory_xact_lock_shared(%s)", [_SHARED_KEY])
            if queue:
                cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [queue])
            cursor.execute("SELECT set_config('lock_timeout', %s, true)", [LOCK_TIMEOUT])
        yield check
    except OperationalError as error:
        if isinstance(error.__cause__, LockNotAvailable):
            raise Unavailable(message) from error
        raise
