"""Sequence one batch: take queued events, assign leaf indexes, extend the tree and commit."""

import logging
from collections.abc import Mapping
from typing import Any, Final

import psycopg

from audit.sequencer.validation import find_entry_error
from audit.tlog.merkle import MerkleFrontier

MAX_BATCH_SIZE: Final = 5000
"""Limits the transaction's WAL size and how long other sequencers wait."""

CHUNK_SIZE: Final = 500
"""Entries held in memory at once, each up to 64 KiB."""

Connection = psycopg.Connection[tuple[Any, ...]]
Cursor = psycopg.Cursor[tuple[Any, ...]]

log = logging.getLogger("gatehouse.sequencer")


class SequencerHalted(Exception):
    """Sequencing is halted. The message gives the reason."""


class NotLeader(Exception):
    """Another sequencer has locked the tree."""


class _MalformedEntries(Exception):
    """The batch contains malformed entries.

    Attributes:
        flaws: Error messages by event ID.
        valid_ids: The other events in the batch.
    """

    def __init__(self, flaws: Mapping[int, str], valid_ids: list[int]) -> None:
        super().__init__()
        self.flaws = flaws
        self.valid_ids = valid_ids


# The row lock elects the leader. An advisory lock could be taken by any role that can connect.
_LOCK_TREE_SQL: Final = """
SELECT size, frontier, (SELECT reason FROM audit_halt ORDER BY id LIMIT 1)
FROM audit_tree WHERE id = 1 FOR UPDATE OF audit_tree NOWAIT
"""

# A single query sees one snapshot. If event A precedes event B (A committed before B's transaction
# began, or both took the same lock), then A is visible whenever B is and has the lower ID, so A is
# sequenced first. A cursor over IDs or times would miss events that become visible late, but the
# queue does not.
#
# Within a stream, the sequence number decides. It is assigned under the stream's lock, after the
# ID, so the event with the lower ID may come second. That event committed later, so anything that
# follows it has a higher ID than both, and it can be placed directly after the first. If the limit
# separates the two, it waits for the next batch.
_SEQUENCE_SQL: Final = """
WITH oldest AS MATERIALIZED (
    SELECT p.event_id, e.stream, e.stream_seq, e.leaf_hash
    FROM audit_pending p JOIN audit_event e ON e.id = p.event_id
    {which} ORDER BY p.event_id LIMIT %(limit)s
), beside AS (
    SELECT *, lag(stream_seq) OVER (PARTITION BY stream ORDER BY stream_seq) AS before FROM oldest
), cut AS (
    SELECT b.stream, min(b.stream_seq) AS seq
    FROM beside b JOIN audit_event e ON e.stream = b.stream AND e.stream_seq = b.stream_seq - 1
        JOIN audit_pending p ON p.event_id = e.id
    WHERE (SELECT count(*) FROM oldest) = %(limit)s AND b.before IS DISTINCT FROM b.stream_seq - 1
    GROUP BY b.stream
), ordered AS (
    SELECT o.*, max(o.event_id) OVER (PARTITION BY o.stream ORDER BY o.stream_seq) AS behind
    FROM oldest o LEFT JOIN cut ON cut.stream = o.stream AND o.stream_seq >= cut.seq
    WHERE cut.stream IS NULL
), numbered AS MATERIALIZED (
    SELECT %(size)s + row_number() OVER (ORDER BY behind, stream_seq) - 1 AS idx, event_id, leaf_hash
    FROM ordered
), placed AS (
    INSERT INTO audit_leaf (idx, event_id, leaf_hash) SELECT idx, event_id, leaf_hash FROM numbered
), dequeued AS (
    DELETE FROM audit_pending p USING numbered n WHERE p.event_id = n.event_id
)
SELECT event_id, leaf_hash FROM numbered ORDER BY idx
"""
_SEQUENCE_OLDEST_SQL: Final = _SEQUENCE_SQL.format(which="")
_SEQUENCE_SELECTED_SQL: Final = _SEQUENCE_SQL.format(which="WHERE p.event_id = ANY(%(events)s)")
_ENTRIES_SQL: Final = "SELECT id, entry FROM audit_event WHERE id = ANY(%s) ORDER BY id"
_UPDATE_TREE_SQL: Final = """
UPDATE audit_tree SET size = %s, frontier = %s, root = %s, sequenced_at = clock_timestamp() WHERE id = 1
"""
_REJECT_SQL: Final = """
WITH refused AS (
    INSERT INTO audit_refusedentry (event_id, reason)
    SELECT r.event_id, r.reason FROM unnest(%s::bigint[], %s::text[]) AS r (event_id, reason)
        JOIN audit_pending p USING (event_id)
)
DELETE FROM audit_pending WHERE event_id = ANY(%s)
"""


def sequence_batch(connection: Connection, limit: int = MAX_BATCH_SIZE) -> int:
    """Append queued events to the tree, oldest first, and return the number dequeued.

    Runs in one durable transaction. Malformed entries are rejected (docs/adr/0027).

    Args:
        connection: A connection in autocommit mode.
        limit: The batch size. Must exceed the number of concurrent transactions to ensure progress.

    Raises:
        NotLeader: Another sequencer has locked the tree.
        SequencerHalted: Sequencing is halted.
        psycopg.Error: The transaction failed or its outcome is unknown.
    """
    params = {"limit": limit}
    try:
        with connection.transaction(), connection.cursor(binary=True) as cursor:
            sequenced = _append_events(cursor, _SEQUENCE_OLDEST_SQL, params)
            _validate_entries(cursor, sequenced)
            return len(sequenced)
    except _MalformedEntries as malformed:
        # Use one transaction, so that a constant flow of malformed entries cannot starve valid
        # ones.
        with connection.transaction(), connection.cursor(binary=True) as cursor:
            _reject_entries(cursor, malformed.flaws)
            _append_events(
                cursor, _SEQUENCE_SELECTED_SQL, {"limit": limit, "events": malformed.valid_ids}
            )
            return len(malformed.flaws) + len(malformed.valid_ids)


def _lock_tree(cursor: Cursor) -> MerkleFrontier:
    try:
        row = cursor.execute(_LOCK_TREE_SQL).fetchone()
    except psycopg.errors.LockNotAvailable as error:
        raise NotLeader from error
    if row is None:
        raise SequencerHalted(
            "The tree's row, which the migrations create, is missing from the database."
        )
    size, hashes, reason = row
    if reason is not None:
        raise SequencerHalted(reason)
    try:
        return MerkleFrontier(size, hashes)
    except ValueError as error:
        raise SequencerHalted(f"The tree's row in the database is corrupt: {error}") from error


def _append_events(cursor: Cursor, query: str, params: Mapping[str, Any]) -> list[int]:
    """Append the selected events to the tree and return their IDs."""
    frontier = _lock_tree(cursor)
    sequenced = cursor.execute(query, {"size": frontier.size, **params}).fetchall()
    if sequenced:
        frontier.extend(leaf for _, leaf in sequenced)
        cursor.execute(_UPDATE_TREE_SQL, [frontier.size, frontier.hashes, frontier.root()])
        # Wake the signer so that it does not have to poll.
        cursor.execute("NOTIFY audit_tree")
    return [event_id for event_id, _ in sequenced]


def _validate_entries(cursor: Cursor, events: list[int]) -> None:
    flaws: dict[int, str] = {}
    for start in range(0, len(events), CHUNK_SIZE):
        cursor.execute(_ENTRIES_SQL, [events[start : start + CHUNK_SIZE]])
        for event_id, entry in cursor:
            if error := find_entry_error(entry):
                flaws[event_id] = error
    if flaws:
        raise _MalformedEntries(flaws, [event_id for event_id in events if event_id not in flaws])


def _reject_entries(cursor: Cursor, flaws: Mapping[int, str]) -> None:
    """Move entries from the queue to the permanent list of rejected entries."""
    _lock_tree(cursor)
    cursor.execute(_REJECT_SQL, [list(flaws), list(flaws.values()), list(flaws)])
    for event_id, error in flaws.items():
        log.error("Event %s was rejected. %s", event_id, error)


def has_pending_events(connection: Connection) -> bool:
    """Return whether any events are queued. Takes no lock."""
    row = connection.execute("SELECT EXISTS (SELECT FROM audit_pending)").fetchone()
    return bool(row and row[0])
