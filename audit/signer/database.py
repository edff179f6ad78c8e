"""The signer's database queries."""

import secrets
from collections.abc import Iterator
from datetime import timedelta
from typing import Any, Final, NamedTuple

import psycopg

from audit.tlog.checkpoints import Checkpoint
from audit.tlog.notes import Note
from common.db import connecting

CHUNK_SIZE: Final = 500
"""Entries held in memory at once, each up to 64 KiB."""
POOLED_SIGNER_TIMEOUT: Final = timedelta(minutes=1)

Connection = psycopg.Connection[tuple[Any, ...]]
_OPTIONS: Final = "-c synchronous_commit=on -c statement_timeout=600000 -c lock_timeout=10000"
_NAME: Final = "gatehouse signer"
_POOLED_NAME: Final = f"{_NAME} #{secrets.token_hex(8)}"


class TreeHead(NamedTuple):
    """The tree head stored in the database."""

    origin: str
    incarnation: int
    size: int
    root: bytes


def connect(url: str) -> connecting.Connection:
    """Return an autocommit connection that listens for tree updates, unless it is pooled."""
    connection = connecting.connect(
        url,
        options=_OPTIONS,
        application_name=f"{_NAME} (starting)",
        autocommit=True,
    )
    if not connection.is_pooled:
        connection.execute(f"SET application_name = '{_NAME}'; LISTEN audit_tree")
    return connection


def is_only_signer(connection: connecting.Connection) -> bool:
    """Return whether no other signer is connected to this database.

    Each signer sets its application name before it looks, so of any two, at least one sees the
    other. An advisory lock is not used because any role could take it and stop the signing.

    A pooler's idle server connections keep the name of their last client. A pooled signer therefore
    has a unique name, which counts for a minute after its last query.
    """
    with connection.transaction():
        # End this session within 30 seconds if its host disappears, so that a successor can start.
        connection.execute(
            "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5;"
            " SET tcp_keepalives_count = 3; SET tcp_user_timeout = 30000"
        )
        if connection.is_pooled:
            connection.execute(f"SET application_name = '{_POOLED_NAME}'")
        others = connection.execute(
            """
            SELECT FROM pg_stat_activity
            WHERE datname = current_database() AND usename = session_user
                AND pid <> pg_backend_pid()
                AND (
                    application_name = %(direct)s
                    OR starts_with(application_name, %(direct)s || ' #')
                        AND application_name <> %(own)s
                        AND (state <> 'idle' OR state_change > now() - %(window)s)
                )
            """,
            {"direct": _NAME, "own": _POOLED_NAME, "window": POOLED_SIGNER_TIMEOUT},
        )
        if others.rowcount:
            raise psycopg.Rollback  # resets the name, so that waiting signers do not block each other
    return not others.rowcount


def get_tree_head(connection: Connection) -> TreeHead | None:
    """Return the committed tree head, or None if the tree has no origin yet."""
    row = connection.execute("SELECT origin, incarnation, size, root FROM audit_tree").fetchone()
    return TreeHead(row[0], row[1], row[2], bytes(row[3])) if row and row[0] else None


def wait_until_durable(connection: Connection) -> None:
    """Block until all visible data would survive a crash.

    A commit is acknowledged only after all earlier WAL is on disk and on any synchronous standbys,
    so one empty commit makes every earlier transaction durable.
    """
    connection.execute("SELECT pg_logical_emit_message(true, 'gatehouse', '')")


def iter_entry_chunks(
    connection: Connection, first: int, end: int
) -> Iterator[list[tuple[int, bytes]]]:
    """Yield the indexes and entries of the leaves ``[first, end)`` in chunks."""
    query = """
        SELECT l.idx, e.entry FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id
        WHERE l.idx >= %s AND l.idx < %s ORDER BY l.idx
    """
    with connection.transaction(), connection.cursor("entries", binary=True) as cursor:
        cursor.execute(query, [first, end])
        while rows := cursor.fetchmany(CHUNK_SIZE):
            yield [(idx, bytes(entry)) for idx, entry in rows]


def store_checkpoint(connection: Connection, checkpoint: Checkpoint, note: Note) -> None:
    """Store a published checkpoint unless one of that size exists."""
    connection.execute(
        """
        INSERT INTO audit_checkpoint (origin, size, root, note) VALUES (%s, %s, %s, %s)
        ON CONFLICT (origin, size) DO NOTHING
        """,
        [checkpoint.origin, checkpoint.size, checkpoint.root, bytes(note).decode()],
    )


def halt_sequencing(connection: Connection, reason: str) -> None:
    """Halt all sequencers, storing each distinct reason once."""
    connection.execute(
        """
        INSERT INTO audit_halt (said_by, reason)
        SELECT 'signer', %(reason)s
        WHERE NOT EXISTS (SELECT FROM audit_halt WHERE reason = %(reason)s)
        """,
        {"reason": reason},
    )
