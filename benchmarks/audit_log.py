"""Fill the audit log in bulk, and run the sequencer and signer."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg

from audit.sequencer.batch import Connection, sequence_batch
from audit.sequencer.start_checks import ensure_origin
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, ORIGIN, Machine, stop_process

_BATCH_SIZE = 50_000
_STREAMS = 1000
# Builds timestamps, entries and leaf hashes in bulk, exactly as the trigger does.
_FILL = """
INSERT INTO audit_event (uid, xid, recorded_at, db_user, stream, stream_seq, type, actor, project, facts,
                         entry, leaf_hash)
SELECT uid, pg_current_xact_id(), now(), 'gatehouse_app', stream, seq, 'bench.filled', 'usr_0123456789abcdef0123',
       'service-1', facts, entry, sha256('\\x00'::bytea || entry)
FROM (
    SELECT n, uid, stream, seq, body::jsonb AS facts, convert_to(
        '{"at":"' || to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') || '","body":' || body
        || ',"db":"gatehouse_app","id":"' || uid || '","s":"' || stream || '","seq":' || seq || ',"v":1}', 'UTF8'
    ) AS entry
    FROM (
        SELECT n, md5('filler ' || n)::uuid AS uid, 'filled/' || n %% %(streams)s AS stream,
               n / %(streams)s + 1 AS seq,
               '{"actor":{"id":"usr_0123456789abcdef0123","kind":"service"},"data":{"n":' || n || ',"text":"'
               || repeat('x', 300) || '"},"object":{"id":1,"label":"=one, \\"two\\"","type":"bench"},"outcome":"success",'
               || '"private":{},"project":"service-1","source":{"channel":"api","request":null},'
               || '"type":"bench.filled"}' AS body
        FROM generate_series(%(first)s::bigint, %(last)s::bigint) AS n
    ) numbered
) composed ORDER BY n
"""  # noqa: E501 -- a body is one line
_COUNT = """
INSERT INTO audit_stream (stream, last_seq)
SELECT stream, max(stream_seq) FROM audit_event WHERE id > %(after)s GROUP BY stream
ON CONFLICT (stream) DO UPDATE SET last_seq = excluded.last_seq
"""
_QUEUE = "INSERT INTO audit_pending (event_id) SELECT id FROM audit_event WHERE id > %(after)s"
_FILLED = "SELECT count(*) FROM audit_event WHERE type = 'bench.filled'"


def fill_audit_log(machine: Machine, entries: int) -> None:
    """Grow the audit log to ``entries`` entries in total and sequence them all.

    Rows are inserted in batches as a superuser, because a million separate calls would take
    minutes.
    """
    with psycopg.connect(machine.postgres.url("postgres", DATABASE), autocommit=True) as superuser:
        existing, filled = _query_int(superuser, "SELECT count(*) FROM audit_event"), 0
        filled = _query_int(superuser, _FILLED)
        superuser.execute("ALTER TABLE audit_event DISABLE TRIGGER audit_event_is_composed_here")
        for first in range(filled, filled + max(0, entries - existing), _BATCH_SIZE):
            last = min(first + _BATCH_SIZE, filled + entries - existing) - 1
            with superuser.transaction():
                after = _query_int(superuser, "SELECT max(id) FROM audit_event")
                superuser.execute(_FILL, {"first": first, "last": last, "streams": _STREAMS})
                superuser.execute(_COUNT, {"after": after})
                superuser.execute(_QUEUE, {"after": after})
        superuser.execute(
            "ALTER TABLE audit_event ENABLE ALWAYS TRIGGER audit_event_is_composed_here"
        )
        superuser.execute("VACUUM ANALYZE audit_event")
    with sequencer_connection(machine) as connection:
        while sequence_batch(connection):
            continue


def _query_int(connection: Connection, query: str) -> int:
    row = connection.execute(query).fetchone()
    return int(row[0] or 0) if row else 0


@contextmanager
def sequencer_connection(machine: Machine) -> Iterator[Connection]:
    """Yield a sequencer connection for processing batches."""
    url = machine.postgres.url("gatehouse_sequencer", DATABASE)
    with psycopg.connect(url, autocommit=True) as connection:
        ensure_origin(connection, ORIGIN)
        yield connection


@contextmanager
def run_processes(context: BenchmarkContext, *names: str) -> Iterator[None]:
    """Run the named `make run` processes, such as ``sequencer`` and ``signer``, during the block."""
    machine = context.machine
    processes = [
        machine.spawn(name, machine.command(name, 1), **machine.environment()) for name in names
    ]
    try:
        yield
    finally:
        for process in processes:
            stop_process(process)


def wait_until_signed(machine: Machine, seconds: float = 600) -> None:
    """Wait until the whole tree is signed and published."""
    signed = "SELECT 1 FROM audit_checkpoint c JOIN audit_tree t ON c.size = t.size"
    _wait_for(machine, f"SELECT EXISTS ({signed})", seconds, "signer")


def wait_until_sealed(machine: Machine, seconds: float = 600) -> None:
    """Wait until the sequencer has no pending events."""
    _wait_for(machine, "SELECT NOT EXISTS (SELECT FROM audit_pending)", seconds, "sequencer")


def _wait_for(machine: Machine, query: str, seconds: float, name: str) -> None:
    deadline = time.monotonic() + seconds
    with psycopg.connect(machine.postgres.url("postgres", DATABASE), autocommit=True) as connection:
        while not _query_int(connection, query):
            if time.monotonic() > deadline:
                raise RuntimeError(f"Timed out waiting for the {name}:\n{machine.log(name)}")
            time.sleep(0.1)
