"""Build the next batch of records for a destination.

Uses short queries and no locks, so a slow destination never affects code that records events.
"""

import hashlib
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import Any, Final

import orjson
from django.db import connection

from audit.completeness.watch import signed_size
from audit.models import Checkpoint, Tree
from audit.sealed_entry import Sealed
from audit.sealing import note_of
from audit.streaming.errors import NotDelivered
from audit.streaming.records import (
    Batch,
    Record,
    checkpoint_record,
    log_id,
    missing_record,
    record_of,
)

_END: Final = """
SELECT max(idx) + 1 FROM (
    SELECT l.idx, sum(coalesce(octet_length(e.entry), 0)) OVER (ORDER BY l.idx) AS bytes
    FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
    WHERE l.idx >= %(first)s AND l.idx < %(last)s
) AS each WHERE bytes <= %(most)s OR idx = %(first)s
"""
_ENTRIES: Final = """
SELECT l.idx, e.id, e.uid, e.entry, l.leaf_hash
FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
WHERE l.idx >= %(first)s AND l.idx < %(end)s ORDER BY l.idx
"""


def present_log() -> tuple[str, int]:
    """Return the current log's name and its number of signed entries."""
    origin = Tree.objects.values_list("origin", flat=True).get()
    return origin, signed_size(origin)


def end_of_batch(first: int, signed: int, *, records: int, size: int) -> int | None:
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
    return int(_rows(_END, first=first, last=last, most=size)[0][0])


def batch_of(origin: str, first: int, end: int, record_format: str) -> Batch:
    """Return a batch of the entries ``[first, end)``.

    Raises:
        TransientDeliveryError: An entry does not match its leaf hash.
    """
    return Batch(
        f"{log_id(origin)}-{first}-{end - 1}",
        origin,
        list(_records(origin, first, end, record_format)),
        enclosed(origin),
    )


def enclosed(origin: str) -> str | None:
    """Return the latest signed checkpoint with its cosignatures."""
    newest = _newest(origin)
    return bytes(note_of(newest)).decode() if newest else None


def enclosed_record(batch: Batch, record_format: str) -> list[Record]:
    """Return the batch's checkpoint as a record, for transports that send only records."""
    if batch.checkpoint is None:
        return []
    size = int(batch.checkpoint.split("\n", 2)[1])
    return [checkpoint_record(batch.origin, size, batch.checkpoint, record_format)]


def _newest(origin: str) -> Checkpoint | None:
    return Checkpoint.objects.filter(origin=origin, size__gt=0).order_by("-size").first()


def _records(origin: str, first: int, end: int, record_format: str) -> Iterator[Record]:
    sizes = _covering(origin, first, end)
    for index, event_id, uid, raw, leaf in _rows(_ENTRIES, first=first, end=end):
        size, leaf_hash = sizes[bisect_right(sizes, index)], bytes(leaf).hex()
        if raw is None:
            yield missing_record(index, leaf_hash, origin, size, record_format)
            continue
        entry = bytes(raw)
        if hashlib.sha256(b"\x00" + entry).digest() != bytes(leaf):
            raise NotDelivered(
                f"Entry {index} was modified after it was added to the log. Streaming is blocked "
                "at this entry."
            )
        sealed = Sealed(index, event_id, str(uid), entry, leaf_hash, orjson.loads(entry))
        yield record_of(sealed, origin, size, record_format)


def _covering(origin: str, first: int, end: int) -> Sequence[int]:
    """Return ascending checkpoint sizes that include the first checkpoint covering each entry.

    ``end - first`` sizes are enough because there is at most one checkpoint per entry.
    """
    checkpoints = Checkpoint.objects.filter(origin=origin, size__gt=first).order_by("size")
    return list(checkpoints.values_list("size", flat=True)[: end - first])


def _rows(query: str, **parameters: Any) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        rows: list[Any] = cursor.fetchall()
    return rows
