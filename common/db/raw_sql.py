"""Run frequent read queries as prepared statements, without the ORM's overhead."""

from typing import Any

from django.db import OperationalError, connection

from common.db.prepared_statements import QueryParameters, run_prepared_statement


def fetch_rows(
    sql: str, parameters: QueryParameters, *, binary: bool = False
) -> list[tuple[Any, ...]]:
    """Run a read-only query on the current connection and return all rows.

    Reconnects once if the connection was lost, which avoids Django's extra health check query.

    Raises:
        django.db.DatabaseError: the query failed.
    """
    try:
        return run_prepared_statement(sql, parameters, binary=binary)
    except OperationalError:
        if (
            connection.in_atomic_block
            or not connection.get_autocommit()
            or not _is_connection_lost()
        ):
            raise
        connection.close()
        return run_prepared_statement(sql, parameters, binary=binary)


def fetch_with_custom_plan(sql: str, parameters: Any) -> list[tuple[Any, ...]]:
    """Run a query without preparing it, because its best plan depends on its values."""
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return list(cursor.fetchall())


def _is_connection_lost() -> bool:
    return connection.connection is not None and bool(connection.connection.closed)
