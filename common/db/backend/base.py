"""Django's PostgreSQL backend, adapted to connection poolers in transaction mode."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg
from django.db.backends.postgresql import base
from psycopg.pq import TransactionStatus

from common.db.connecting import connect


class _Driver:
    """psycopg, with ``connect`` replaced."""

    connect = staticmethod(connect)

    def __getattr__(self, name: str) -> Any:
        return getattr(psycopg, name)


class DatabaseWrapper(base.DatabaseWrapper):
    """A connection that keeps no state between transactions when it goes through a pooler."""

    Database: Any = _Driver()

    @property
    def is_pooled(self) -> bool:
        """Whether the connection goes through a pooler."""
        self.ensure_connection()
        return bool(self.connection.is_pooled)

    def skip_health_check(self) -> None:
        """Spare this request or task Django's ``SELECT 1``, because a query has just succeeded."""
        self.health_check_done = True

    def chunked_cursor(self) -> Any:
        """Use a server-side cursor only if the next fetch reaches the same server process."""
        if self.is_pooled and not self.in_atomic_block:
            return self.cursor()
        return super().chunked_cursor()

    def _rollback(self) -> None:
        with self.wrap_database_errors, self._keep_prepared_statements() as is_kept:
            if is_kept:
                self.connection.execute("ROLLBACK")
        super()._rollback()  # type: ignore[misc]  # not in the stubs

    def _savepoint_rollback(self, sid: str) -> None:
        with self._keep_prepared_statements():
            super()._savepoint_rollback(sid)  # type: ignore[misc]  # not in the stubs

    @contextmanager
    def _keep_prepared_statements(self) -> Iterator[bool]:
        """Keep psycopg from discarding all plans at a rollback, which every denied action causes.

        After a database error they are still discarded, because one of them may be the cause.
        """
        connection = self.connection
        if connection is None or connection.info.transaction_status != TransactionStatus.INTRANS:
            yield False
            return
        with connection.hide_prepared_statements():
            yield True
