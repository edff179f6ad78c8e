"""Index entries in leaf order, which has no gaps, so that no entry is skipped."""

from typing import Final

from django.db import connection, transaction

BATCH_SIZE: Final = 2000

_LOCK_CURSOR_SQL: Final = """
SELECT c.origin = t.origin, c.size, t.origin, t.size FROM audit_wordscursor c CROSS JOIN audit_tree t
FOR UPDATE OF c SKIP LOCKED
"""
_INDEX_ENTRIES_SQL: Final = """
INSERT INTO audit_words (event_id)
SELECT e.id FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id
WHERE l.idx >= %s AND l.idx < %s ORDER BY l.idx
ON CONFLICT (event_id) DO NOTHING
"""
"""A trigger extracts the search terms. Leaves without an event are skipped and reported by verification."""


def index_next_batch(limit: int = BATCH_SIZE) -> int:
    """Index the next batch of sealed entries and return the number of leaves processed.

    Returns 0 if another process is indexing. After a new log is opened, indexing restarts at its
    first leaf and keeps the existing rows.
    """
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(_LOCK_CURSOR_SQL)
        row = cursor.fetchone()
        if row is None:
            return 0
        is_same_log, indexed, origin, size = row
        start = min(indexed, size) if is_same_log else 0
        end = min(start + limit, size)
        if end > start:
            cursor.execute(_INDEX_ENTRIES_SQL, [start, end])
            cursor.execute("UPDATE audit_wordscursor SET origin = %s, size = %s", [origin, end])
    return int(end - start)
