"""Check the log's contents: sequence numbers, the queue and entry hashes."""

import hashlib
from collections.abc import Iterator
from typing import Any

import orjson

from audit.doctor.results import DoctorResult, build_result, fetch_rows, fetch_value
from audit.entries.timestamps import format_utc
from audit.models import Event
from common.canonical import canonical_event_bytes

RECENT_ENTRY_COUNT = 1000
"""The number of recent entries to check. Full verification checks all of them."""

# A single query sees a consistent snapshot during concurrent writes.
_STREAM_GAPS_SQL = """
SELECT coalesce(e.stream, s.stream), coalesce(e.events, 0), coalesce(e.newest, 0), coalesce(s.last_seq, 0)
FROM (
    SELECT stream, count(*) AS events, max(stream_seq) AS newest, min(stream_seq) AS oldest
    FROM audit_event GROUP BY stream
) e FULL JOIN audit_stream s USING (stream)
WHERE e.events IS DISTINCT FROM s.last_seq OR e.newest IS DISTINCT FROM s.last_seq OR e.oldest <> 1
ORDER BY 1 LIMIT 10
"""
_QUEUE_COUNTS_SQL = """
SELECT (SELECT count(*) FROM audit_event), (SELECT count(*) FROM audit_pending),
       (SELECT count(*) FROM audit_leaf),
       (SELECT count(*) FROM audit_refusedentry),
       (SELECT count(*) FROM audit_pending p
        WHERE NOT EXISTS (SELECT FROM audit_event e WHERE e.id = p.event_id)),
       (SELECT count(*) FROM audit_pending p JOIN audit_leaf l USING (event_id))
"""


def check_streams() -> DoctorResult:
    """Check that each stream's events are numbered consecutively from 1 to its counter."""
    problems = [
        f"Stream {stream} has {events} events numbered up to {newest}, but its counter is {counter}."
        for stream, events, newest, counter in fetch_rows(_STREAM_GAPS_SQL)
    ]
    streams = fetch_value("SELECT count(*) FROM audit_stream")
    return build_result(
        "streams", problems, success_message=f"All {streams} streams are numbered without gaps."
    )


def check_queue() -> DoctorResult:
    """Check that the tree, the queue and the rejected entries account for every event once."""
    ((events, pending, leaves, rejected, orphaned, duplicates),) = fetch_rows(_QUEUE_COUNTS_SQL)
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
    return build_result("queue", problems, success_message=success_message)


def check_entries() -> DoctorResult:
    """Check that recent entries match their leaf hashes and columns."""
    newest = Event.objects.order_by("-pk")[:RECENT_ENTRY_COUNT]
    problems = [
        f"Event {event.pk} ({event.stream}#{event.stream_seq}): {error}"
        for event in newest
        for error in _find_entry_errors(event)
    ]
    success_message = (
        f"The latest {len(newest)} entries are canonical and match their leaf hashes and rows."
    )
    return build_result("entries", problems[:10], success_message=success_message)


def _find_entry_errors(event: Event) -> Iterator[str]:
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
    if parsed != _build_entry_from_columns(event):
        yield "the columns do not match the entry."


def _build_entry_from_columns(event: Event) -> dict[str, Any]:
    return {
        "at": format_utc(event.recorded_at),
        "body": event.facts,
        "db": event.db_user,
        "id": str(event.uid),
        "s": event.stream,
        "seq": event.stream_seq,
        "v": 1,
    }
