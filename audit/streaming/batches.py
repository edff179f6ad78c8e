"""Build the next batch of records for a destination.

Uses short queries and no locks, so a slow destination never affects code that records events.
"""

import hashlib
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import Any, Final

import orjson
from django.db import connection

from audit.entries.sealed_entry import SealedEntry
from audit.integrity.monitoring import get_signed_size
from audit.models import Checkpoint, Tree
from audit.status.event_status import build_cosigned_note
from audit.streaming.errors import TransientDeliveryError
from audit.streaming.records import (
    StreamingBatch,
    StreamingRecord,
    build_checkpoint_record,
    build_entry_record,
    build_missing_record,
    get_log_id,
)

_BATCH_END_SQL: Final = """
SELECT max(idx) + 1 FROM (
    SELECT l.idx, sum(coalesce(octet_length(e.entry), 0)) OVER (ORDER BY l.idx) AS bytes
    FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
    WHERE l.idx >= %(first)s AND l.idx < %(last)s
) AS each WHERE bytes <= %(most)s OR idx = %(first)s
"""
_ENTRIES_SQL: Final = """
SELECT l.idx, e.id, e.uid, e.entry, l.leaf_hash
FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
WHERE l.idx >= %(first)s AND l.idx < %(end)s ORDER BY l.idx
"""


def get_signed_log() -> tuple[str, int]:
    """Return the current log's name and its number of signed entries."""
    origin = Tree.objects.values_list("origin", flat=True).get()
    return origin, get_signed_size(origin)


def find_batch_end(first: int, signed: int, *, records: int, size: int) -> int | None:
    """Return the exclusive end index of the next batch, or None if no entries are pending.

    Args:
        first: The index of the first entry.
        signed: The number of signed entries.
        records: The maximum number of entries.
        size: The maximum number of bytes. A single entry may exceed it.
    """
    last = min(first + records, signed)
    if first >= last:
        return None
    return int(_fetch_rows(_BATCH_END_SQL, first=first, last=last, most=size)[0][0])


def build_batch(origin: str, first: int, end: int, record_format: str) -> StreamingBatch:
    """Return a batch of the entries ``[first, end)``.

    Raises:
        TransientDeliveryError: An entry does not match its leaf hash.
    """
    return StreamingBatch(
        f"{get_log_id(origin)}-{first}-{end - 1}",
        origin,
        list(_iter_records(origin, first, end, record_format)),
        get_checkpoint_note(origin),
    )


def get_checkpoint_note(origin: str) -> str | None:
    """Return the latest signed checkpoint with its cosignatures."""
    newest = _get_latest_checkpoint(origin)
    return bytes(build_cosigned_note(newest)).decode() if newest else None


def get_checkpoint_records(batch: StreamingBatch, record_format: str) -> list[StreamingRecord]:
    """Return the batch's checkpoint as a record, for transports that send only records."""
    if batch.checkpoint is None:
        return []
    size = int(batch.checkpoint.split("\n", 2)[1])
    return [build_checkpoint_record(batch.origin, size, batch.checkpoint, record_format)]


def _get_latest_checkpoint(origin: str) -> Checkpoint | None:
    return Checkpoint.objects.filter(origin=origin, size__gt=0).order_by("-size").first()


def _iter_records(
    origin: str, first: int, end: int, record_format: str
) -> Iterator[StreamingRecord]:
    sizes = _get_covering_sizes(origin, first, end)
    for index, event_id, uid, raw, leaf in _fetch_rows(_ENTRIES_SQL, first=first, end=end):
        size, leaf_hash = sizes[bisect_right(sizes, index)], bytes(leaf).hex()
        if raw is None:
            yield build_missing_record(index, leaf_hash, origin, size, record_format)
            continue
        entry = bytes(raw)
        if hashlib.sha256(b"\x00" + entry).digest() != bytes(leaf):
            raise TransientDeliveryError(
                f"Entry {index} was modified after it was added to the log. Streaming is blocked "
                "at this entry."
            )
        sealed = SealedEntry(index, event_id, str(uid), entry, leaf_hash, orjson.loads(entry))
        yield build_entry_record(sealed, origin, size, record_format)


def _get_covering_sizes(origin: str, first: int, end: int) -> Sequence[int]:
    """Return ascending checkpoint sizes that include the first checkpoint covering each entry.

    ``end - first`` sizes are enough because there is at most one checkpoint per entry.
    """
    checkpoints = Checkpoint.objects.filter(origin=origin, size__gt=first).order_by("size")
    return list(checkpoints.values_list("size", flat=True)[: end - first])


def _fetch_rows(query: str, **parameters: Any) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        rows: list[Any] = cursor.fetchall()
    return rows
