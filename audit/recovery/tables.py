"""Let the schema owner modify the protected audit tables for one transaction."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

from django.db import connection

from audit.recovery.errors import LogRecoveryError
from audit.tlog.merkle import MerkleFrontier

_PROTECTIVE_TRIGGERS: Final = (
    ("audit_event", "audit_event_is_composed_here"),
    ("audit_leaf", "audit_leaf_refuses_change"),
    ("audit_tree", "audit_tree_only_grows"),
)
_CHUNK_SIZE: Final = 20_000

RESTORE_ALERT_MESSAGE: Final = (
    "The database was restored from a backup, so Gatehouse may not know the live state. "
    "Deployments are blocked until an administrator resumes them."
)
"""The message of the alert raised after a recovery."""


class MerkleTreeRow(NamedTuple):
    """The tree's row, locked until the transaction ends."""

    origin: str
    incarnation: int
    size: int


def execute(query: str, parameters: list[Any] | None = None) -> list[tuple[Any, ...]]:
    """Run a query and return its rows, if any."""
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        rows: list[tuple[Any, ...]] = cursor.fetchall() if cursor.description else []
    return rows


def lock_merkle_tree_row() -> MerkleTreeRow:
    """Lock the tree against sequencers until the transaction ends, and return it.

    Raises:
        LogRecoveryError: The connection does not use the owner role.
    """
    if not execute(
        "SELECT 1 FROM pg_class WHERE relname = 'audit_event' AND pg_has_role(relowner, 'USAGE')"
    ):
        raise LogRecoveryError(
            "Only the schema owner can recover the log. Run: GATEHOUSE_DB_ROLE=owner manage.py recover_log"
        )
    execute("SET LOCAL statement_timeout = 0")
    rows = execute("SELECT origin, incarnation, size FROM audit_tree WHERE id = 1 FOR UPDATE")
    if not rows:
        raise LogRecoveryError(
            "The tree's row is missing from the database. Run the migrations first."
        )
    return MerkleTreeRow(*rows[0])


@contextmanager
def disable_append_only_triggers() -> Iterator[None]:
    """Disable the protective triggers for the duration of the block.

    If the block fails, rolling back the transaction enables them again.
    """
    for table, trigger in _PROTECTIVE_TRIGGERS:
        execute(f"ALTER TABLE {table} DISABLE TRIGGER {trigger}")
    yield
    execute("SET CONSTRAINTS ALL IMMEDIATE")
    for table, trigger in _PROTECTIVE_TRIGGERS:
        execute(f"ALTER TABLE {table} ENABLE ALWAYS TRIGGER {trigger}")


def iter_leaf_hashes() -> Iterator[list[bytes]]:
    """Yield the leaf hashes in order, in chunks."""
    with connection.chunked_cursor() as cursor:
        cursor.execute("SELECT leaf_hash FROM audit_leaf ORDER BY idx")
        while chunk := cursor.fetchmany(_CHUNK_SIZE):
            yield [bytes(leaf) for (leaf,) in chunk]


def rebuild_tree(origin: str, incarnation: int) -> MerkleFrontier:
    """Recompute and store the tree from its leaves, and clear any halt."""
    frontier = MerkleFrontier()
    for hashes in iter_leaf_hashes():
        frontier.extend(hashes)
    execute(
        """
        UPDATE audit_tree SET origin = %s, incarnation = %s, size = %s, frontier = %s, root = %s,
            sequenced_at = clock_timestamp() WHERE id = 1
        """,
        [origin, incarnation, frontier.size, frontier.hashes, frontier.root()],
    )
    execute("DELETE FROM audit_halt")
    return frontier


def get_stream_names() -> list[str]:
    return [stream for (stream,) in execute("SELECT stream FROM audit_stream")]
