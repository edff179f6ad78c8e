"""Run frequent queries as prepared statements."""

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, Final

from django.db import DEFAULT_DB_ALIAS, connections

QueryParameters = Mapping[str, Any] | Sequence[Any]
_PLACEHOLDER: Final = re.compile(r"%%|%(?:\((?P<name>\w+)\))?s")


def run_prepared_statement(
    query: str, parameters: QueryParameters, *, binary: bool = False
) -> list[tuple[Any, ...]]:
    """Run a prepared query in the current connection and transaction, and return all rows.

    Uses Django's cursor when queries are logged or wrapped, so that tests count them. Through a
    connection pooler, or with ``DATABASE_PREPARES=False``, the query is not prepared.

    Args:
        query: A constant SQL string. The connection caches its plan.
        parameters: Named or positional values.
        binary: Fetch results in binary format, which is faster to decode.

    Raises:
        django.db.DatabaseError: The query failed.
    """
    connection = connections[DEFAULT_DB_ALIAS]
    if connection.queries_logged or connection.execute_wrappers:
        with connection.cursor() as cursor:
            cursor.execute(query, parameters)
            return list(cursor.fetchall())
    connection.ensure_connection()
    connection.validate_no_broken_transaction()
    sql, keys = _number_placeholders(query)
    values: Any = parameters
    with connection.wrap_database_errors:
        raw_cursor = connection.connection.get_statement_cursor(sql)
        raw_cursor.execute(sql, [values[key] for key in keys], prepare=True, binary=binary)
        connection.skip_health_check()  # type: ignore[attr-defined]  # common.db.backend
        rows: list[tuple[Any, ...]] = raw_cursor.fetchall()
    raw_cursor.pgresult.clear()  # an idle cursor must not keep a large result
    return rows


@lru_cache(maxsize=512)
def _number_placeholders(query: str) -> tuple[bytes, tuple[str | int, ...]]:
    """Return the query with ``$1``, ``$2`` and so on, and the name or index of each one's value.

    psycopg does the same, but on every call for queries longer than 4 kB.
    """
    numbers: dict[str | int, int] = {}

    def replace(match: re.Match[str]) -> str:
        if match[0] == "%%":
            return "%"
        return f"${numbers.setdefault(match['name'] or len(numbers), len(numbers) + 1)}"

    return _PLACEHOLDER.sub(replace, query).encode(), tuple(numbers)
