"""A consistent database snapshot that lasts for an entire pack build."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

import psycopg
from django.db import connections
from psycopg.errors import error_from_result
from psycopg.pq import ExecStatus
from psycopg.sql import SQL

_BATCH_SIZE: Final = 2000
"""Rows per cursor fetch."""

DatabaseRow = Sequence[Any]


@dataclass(frozen=True)
class DatabaseSnapshot:
    """A read-only snapshot on a dedicated connection.

    Attributes:
        at: When the snapshot was taken.
    """

    connection: psycopg.Connection[Any]
    at: datetime

    def one(self, sql: str, parameters: Mapping[str, Any]) -> Any:
        """Return the query's single value, or None if there is no row."""
        row = self.connection.execute(sql, parameters).fetchone()
        return None if row is None else row[0]

    def all(
        self, sql: str, parameters: Mapping[str, Any], *, binary: bool = False
    ) -> list[DatabaseRow]:
        """Return all rows of a small query. ``binary`` is faster for bytes."""
        if not binary:
            return self.connection.execute(sql, parameters).fetchall()
        # Django's cursors bind parameters client-side and cannot request binary results.
        with psycopg.Cursor(self.connection) as cursor:
            return cursor.execute(sql, parameters, binary=True).fetchall()

    def stream(
        self, sql: str, parameters: Mapping[str, Any], batch_size: int = _BATCH_SIZE
    ) -> Iterator[tuple[list[str], Iterator[DatabaseRow]]]:
        """Yield the column names and a row iterator backed by a server-side cursor."""
        with self.connection.cursor(name="gatehouse_pack") as cursor:
            cursor.itersize = batch_size
            cursor.execute(sql, parameters)
            yield [column.name for column in cursor.description or ()], iter(cursor)

    streaming = contextmanager(stream)

    def start_copy(self, statement: str, parameters: Mapping[str, Any]) -> None:
        """Start a ``COPY … TO STDOUT`` without waiting for its result.

        Do not use the connection again until ``finish_copy`` returns.
        """
        sql = psycopg.ClientCursor(self.connection).mogrify(statement, parameters)
        self.connection.pgconn.send_query(sql.encode())

    def finish_copy(self) -> list[bytes]:
        """Return all rows of the pending COPY, or an empty list if none was started.

        Raises:
            psycopg.Error: The query failed.
        """
        # psycopg's reader polls the socket before every row, which takes as long as the query
        # itself.
        pgconn = self.connection.pgconn
        rows: list[bytes] = []
        read_row = pgconn.get_copy_data
        while result := pgconn.get_result():
            if result.status == ExecStatus.COPY_OUT:
                length, row = read_row(0)
                while length > 0:
                    # Copy the bytes, because a list of memoryviews would trigger the cyclic garbage
                    # collector.
                    rows.append(bytes(row))
                    length, row = read_row(0)
            elif result.status != ExecStatus.COMMAND_OK:
                raise error_from_result(result)
        return rows

    def rows(
        self, sql: str, parameters: Mapping[str, Any], batch_size: int = _BATCH_SIZE
    ) -> Iterator[DatabaseRow]:
        """Stream the rows of a large query."""
        with self.streaming(sql, parameters, batch_size) as (_, rows):
            yield from rows


@contextmanager
def open_snapshot(shared: DatabaseSnapshot | None = None) -> Iterator[DatabaseSnapshot]:
    """Open a snapshot of the committed data, with no time limit.

    With ``shared``, the new connection sees the same data as that snapshot.
    """
    wrapper = connections["default"].copy()
    try:
        wrapper.ensure_connection()
        raw: psycopg.Connection[Any] = wrapper.connection
        raw.autocommit = True
        # Closing the connection ends the transaction, even if a result was left unread.
        raw.execute("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        if shared is not None:
            name = shared.one("SELECT pg_export_snapshot()", {})
            raw.execute(SQL("SET TRANSACTION SNAPSHOT {}").format(name))
        # The statement timeout for web requests does not apply to packs.
        raw.execute("SET LOCAL statement_timeout = 0")
        raw.execute("SET LOCAL work_mem = '32MB'")
        [(at,)] = raw.execute("SELECT clock_timestamp()").fetchall()
        yield DatabaseSnapshot(raw, at)
    finally:
        wrapper.close()
