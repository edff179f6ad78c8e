"""The cost of inserting audit events from 16 concurrent writers while the sequencer runs."""

from collections.abc import Iterator
from contextlib import contextmanager

import psycopg

from benchmarks.audit_log import run_processes, wait_until_sealed
from benchmarks.client import Measurement
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE
from benchmarks.pgbench import pgbench
from benchmarks.report import Row
from benchmarks.rounds import format_rate, measure_interleaved

WRITERS = 16
_EVENT = """
INSERT INTO audit_event (stream, body) VALUES ('artifact-version/' || gen_random_uuid(), :body)
RETURNING id, uid, stream_seq, recorded_at, leaf_hash;
"""
# The baseline is an ordinary table with the same columns, indexes and rows, but no triggers. If it
# were empty, its indexes would fit in memory and cause no full-page WAL writes.
_TABLE = """
CREATE TABLE bench_row (LIKE audit_event INCLUDING INDEXES INCLUDING IDENTITY);
INSERT INTO bench_row OVERRIDING SYSTEM VALUE SELECT * FROM audit_event ORDER BY id;
SELECT setval(pg_get_serial_sequence('bench_row', 'id'), (SELECT max(id) FROM bench_row));
"""
_ROW = """
INSERT INTO bench_row (uid, xid, recorded_at, db_user, stream, stream_seq, type, actor, project, facts, entry,
                       leaf_hash)
VALUES (gen_random_uuid(), pg_current_xact_id(), clock_timestamp(), session_user,
        'artifact-version/' || gen_random_uuid(), 1, 'catalog.artifact_version_registered',
        'usr_0123456789abcdef0123', 'service-1', :body, convert_to(:body, 'UTF8'), '')
RETURNING id, uid, stream_seq, recorded_at, leaf_hash;
"""
_SET_COMMIT_DELAY = "ALTER SYSTEM SET commit_delay = 1000", "ALTER SYSTEM SET commit_siblings = 0"
_RESET_COMMIT_DELAY = "ALTER SYSTEM RESET commit_delay", "ALTER SYSTEM RESET commit_siblings"


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Alternate between inserting events and plain rows, with and without a 1 ms commit delay."""
    machine = context.machine
    with psycopg.connect(machine.postgres.url("gatehouse_owner", DATABASE)) as owner:
        owner.execute(_TABLE)
    with machine.postgres.superuser(DATABASE) as superuser:
        superuser.execute("VACUUM ANALYZE bench_row")

    def rows() -> Measurement:
        wait_until_sealed(machine)
        return pgbench(machine, _ROW, context.seconds, WRITERS)

    def events() -> Measurement:
        return pgbench(machine, _EVENT, context.seconds, WRITERS)

    with run_processes(context, "sequencer"):
        pair = measure_interleaved(rows, events, context.rounds)
        yield _row("", format_rate(pair.baseline), format_rate(pair.ours), pair.rate_ratio)
        with _slower_disk(context):
            pair = measure_interleaved(rows, events, context.rounds)
        yield _row(
            ", commits wait 1 ms",
            format_rate(pair.baseline),
            format_rate(pair.ours),
            pair.rate_ratio,
        )


def _row(suffix: str, baseline: str, ours: str, ratio: float) -> Row:
    label = f"event / plain INSERT of the same row, {WRITERS} writers{suffix}"
    return Row(label, baseline, ours, ratio, at_least=0.85)


@contextmanager
def _slower_disk(context: BenchmarkContext) -> Iterator[None]:
    """Delay every flush by 1 ms to simulate a typical disk. The local disk may only write to a cache."""
    with context.machine.postgres.superuser() as superuser:
        for query in (*_SET_COMMIT_DELAY, "SELECT pg_reload_conf()"):
            superuser.execute(query)
        yield
        for query in (*_RESET_COMMIT_DELAY, "SELECT pg_reload_conf()"):
            superuser.execute(query)
