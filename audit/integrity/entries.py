"""Stream the tree's entries in leaf order, using bounded memory."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from django.db import connection

CHUNK_SIZE: Final = 1000


class LeafRow(NamedTuple):
    """A leaf with its event data.

    Attributes:
        idx: The leaf index.
        leaf_hash: The hash stored in the tree.
        event_hash: The hash stored on the event, or None if the event is missing.
        entry: The hashed bytes.
        columns_match: Whether the event's columns match the entry.
        signed_root: The signed root of the tree that ends at this leaf, if any.
    """

    idx: int
    leaf_hash: bytes
    event_hash: bytes | None
    entry: bytes | None
    columns_match: bool | None
    signed_root: bytes | None


# Pages display the columns but only the entry is hashed, so modified columns must be detected too.
_COLUMNS_MATCH_SQL: Final = """
    convert_from(e.entry, 'UTF8')::jsonb = jsonb_build_object(
        'at', to_char(e.recorded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
        'body', e.facts, 'db', e.db_user, 'id', e.uid, 's', e.stream, 'seq', e.stream_seq, 'v', 1)
    AND e.type = e.facts ->> 'type' AND e.actor = e.facts #>> '{actor,id}'
    AND e.project IS NOT DISTINCT FROM e.facts ->> 'project' AND e.body IS NULL
"""
_COPY_LEAVES_SQL: Final = """
COPY (
    SELECT l.idx, l.leaf_hash, e.leaf_hash, e.entry, {agrees}, c.root
    FROM audit_leaf l
    LEFT JOIN audit_event e ON e.id = l.event_id
    LEFT JOIN audit_checkpoint c ON c.size = l.idx + 1 AND c.origin = (SELECT origin FROM audit_tree)
    ORDER BY l.idx
) TO STDOUT (FORMAT binary)
"""
_COLUMN_TYPES: Final = ["int8", "bytea", "bytea", "bytea", "bool", "bytea"]


def iter_leaf_rows(*, with_columns: bool = True) -> Iterator[LeafRow]:
    """Yield every leaf in the current snapshot.

    Args:
        with_columns: Also compare the columns, which fails if an entry is not valid JSON.

    Raises:
        psycopg.DataError: An entry cannot be compared with its columns.
    """
    query = _COPY_LEAVES_SQL.format(agrees=_COLUMNS_MATCH_SQL if with_columns else "NULL::bool")
    connection.ensure_connection()
    with connection.connection.cursor() as cursor, cursor.copy(query) as copy:
        copy.set_types(_COLUMN_TYPES)
        yield from map(LeafRow._make, copy.rows())
