"""Insert many rows whose IDs are hashes of their content."""

from collections.abc import Iterable, Mapping
from hashlib import blake2b
from itertools import islice
from typing import Any, Final

import orjson
from django.db import connection
from django.db.models import Model

_BATCH_SIZE: Final = 5000


def hash_to_id(*values: str) -> int:
    """Return a hash that fits a ``bigint`` column."""
    return int.from_bytes(
        blake2b("\x00".join(values).encode(), digest_size=8).digest(), signed=True
    )


def insert_rows(model: type[Model], rows: Iterable[Mapping[str, Any]]) -> None:
    """Insert the rows that do not exist yet. Several times faster than ``bulk_create``."""
    table, remaining = model._meta.db_table, iter(rows)
    with connection.cursor() as cursor:
        while batch := list(islice(remaining, _BATCH_SIZE)):
            columns = ", ".join(batch[0])
            cursor.execute(
                f"INSERT INTO {table} ({columns}) SELECT {columns} "  # noqa: S608 -- constants
                f"FROM json_populate_recordset(NULL::{table}, %s::json) ON CONFLICT DO NOTHING",
                [orjson.dumps(batch).decode()],
            )
