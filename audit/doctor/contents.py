"""Check the log's contents: sequence numbers, the queue and entry hashes."""

import hashlib
from collections.abc import Iterator
from typing import Any

import orjson

from audit.doctor.finding import Finding, judge, rows, value
from audit.models import Event
from audit.times import in_utc
from common.canonical import canonical_event_bytes

NEWEST = 1000
"""The number of recent entries to check. Full verification checks all of them."""

# A single query sees a consistent snapshot during concurrent writes.
_GAPS = """
SELECT coalesce(e.stream, s.stream), coalesce(e.events, 0), coalesce(e.newest, 0), coalesce(s.last_seq, 0)
FROM (
    SELECT stream, count(*) AS events, max(stream_seq) AS newest, min(stream_seq) AS oldest
    FROM audit_event GROUP BY stream
) e FULL JOIN audit_stream s USING (stream)
WHERE e.events IS DISTINCT FROM s.last_seq OR e.newest IS DISTINCT FROM s.last_seq OR e.oldest <> 1
ORDER BY 1 LIMIT 10
"""
_QUEUE = """
SELECT (SELECT count(*) FROM audit_event), (SELECT count(*) FROM audit_pending),
       (SELECT count(*) FROM audit_leaf),
       (SELECT count(*) FROM audit_refusedentry),
       (SELECT count(*) FROM audit_pending p
        WHERE NOT EXISTS (SELECT FROM audit_event e WHERE e.id = p.event_id)),
       (SELECT count(*) FROM audit_pending p JOIN audit_leaf l USING (event_id))
"""


def check_streams() -> Finding:
    """Check that each stream's events are numbered consecutively from 1 to its counter."""
    problems = [
        f"Stream {stream} has {events} events numbered up to {newest}, but its counter is {counter}."
        for stream, events, newest, counter in rows(_GAPS)
    ]
    streams = value("SELECT count(*) FROM audit_stream")
    return judge("streams", problems, good=f"All {streams} streams are numbered without gaps.")


def check_queue() -> Finding:
    """Check that the tree, the queue and the rejected entries account for every event once."""
    ((events, pending, leaves, rejected, orphaned, duplicates),) = rows(_QUEUE)
    problems = []
    if orphaned:
        problems.append(f"{orphaned} queue items refer to missing events.")
    if duplicates:
        problems.append(f"{duplicates} queued events are already in the tree.")
    waiting = pending - orphaned - duplicates
    rejected_text = f", {rejected} rejected" if rejected else ""
    if waiting + leaves + rejected != events:
        problems.append(
            f"The counts do not add up: {events} events, but {leaves} in the tree{rejected_text} "
            f"and {waiting} queued."
        )
    success_message = f"{events} events: {leaves} in the tree{rejected_text} and {pending} queued."
    return judge("queue", problems, good=success_message)


def check_entries() -> Finding:
    """Check that recent entries match their leaf hashes and columns."""
    newest = Event.objects.order_by("-pk")[:NEWEST]
    problems = [
        f"Event {event.pk} ({event.stream}#{event.stream_seq}): {error}"
        for event in newest
        for error in _wrong_in(event)
    ]
    success_message = (
        f"The latest {len(newest)} entries are canonical and match their leaf hashes and rows."
    )
    return judge("entries", problems[:10], good=success_message)


def _wrong_in(event: Event) -> Iterator[str]:
    entry = bytes(event.entry)
    if hashlib.sha256(b"\x00" + entry).digest() != bytes(event.leaf_hash):
        yield "the entry does not match its leaf hash."
    try:
        parsed = orjson.loads(entry)
        is_canonical = canonical_event_bytes(parsed) == entry
    except (ValueError, TypeError) as error:
        yield f"the entry cannot be parsed: {error}."
        return
    if not is_canonical:
        yield "the entry is not canonical JSON."
    if parsed != _as_in_the_row(event):
        yield "the columns do not match the entry."


def _as_in_the_row(event: Event) -> dict[str, Any]:
    return {
        "at": in_utc(event.recorded_at),
        "body": event.facts,
        "db": event.db_user,
        "id": str(event.uid),
        "s": event.stream,
        "seq": event.stream_seq,
        "v": 1,
    }
