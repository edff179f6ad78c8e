"""Count all rows, to show that a rejected call wrote none."""

from collections.abc import Callable

from django.db import connection

_TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY tablename"


def _fetch(query: str) -> list[tuple]:
    with connection.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchall()


def count_rows(fetch: Callable[[str], list[tuple]] = _fetch) -> dict[str, int]:
    """Return the row count of each table."""
    counts = (f"SELECT '{name}', count(*) FROM \"{name}\"" for (name,) in fetch(_TABLES))  # noqa: S608 -- names from pg_tables
    return dict(fetch(" UNION ALL ".join(counts)))
