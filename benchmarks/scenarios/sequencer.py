"""Sequencer throughput, and the latency from recording an event to signing it."""

import threading
import time
from collections.abc import Callable, Iterator

import psycopg

from audit.sequencer.batch import MAX_BATCH_SIZE, Connection, sequence_batch
from benchmarks.audit_log import run_processes, sequencer_connection, wait_until_signed
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE
from benchmarks.report import Row

_GOAL_PER_SECOND = 15_000.0
"""The throughput goal, in entries per second."""
_MAX_P95_SECONDS, _MAX_P99_SECONDS = 1.0, 3.0
"""The p95 and p99 latency goals."""
_WRITERS, _PAUSE = 4, 0.02
_BODY = (
    '{"actor":{"id":"usr_0123456789abcdef0123","kind":"service"},"data":{"text":"'
    + "x" * 300
    + '"},'
    '"object":{"id":1,"label":"one","type":"bench"},"outcome":"success","type":"bench.sealed"}'
)
_FILL = """
INSERT INTO audit_event (stream, body)
SELECT 'bench/' || (number %% 40), %s FROM generate_series(1, 400) AS number
"""
_PLAIN = """
INSERT INTO bench_plain SELECT row_number() OVER (ORDER BY p.event_id), p.event_id, e.leaf_hash
FROM audit_pending p JOIN audit_event e ON e.id = p.event_id
WHERE p.event_id > %s ORDER BY p.event_id LIMIT %s RETURNING event_id
"""
_LAGS = """
SELECT extract(epoch FROM (
    SELECT min(c.signed_at) FROM audit_checkpoint c WHERE c.size > l.idx) - e.recorded_at)::float8 AS lag
FROM audit_event e JOIN audit_leaf l ON l.event_id = e.id
WHERE e.type = 'bench.sealed' AND e.recorded_at > %s ORDER BY lag
"""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Drain a backlog, then write events while the sequencer and signer run as in `make run`."""
    postgres = context.machine.postgres
    with psycopg.connect(postgres.url("gatehouse_owner", DATABASE), autocommit=True) as owner:
        count = _create_backlog(owner, 100 * context.rounds)
        plain = count / _time(lambda: _copy(owner))
    with sequencer_connection(context.machine) as connection:
        ours = count / _time(lambda: _drain(connection))
    yield Row(
        "events sequenced / plain INSERT of as many rows", f"{plain:,.0f}/s", f"{ours:,.0f}/s",
        ours / plain,
    )  # fmt: skip
    yield Row(
        "events sequenced / goal", f"{_GOAL_PER_SECOND:,.0f}/s", f"{ours:,.0f}/s", ours / _GOAL_PER_SECOND,
        at_least=1,
    )  # fmt: skip
    lags = _measure_signing_lags(context)
    for percent, goal in ((95, _MAX_P95_SECONDS), (99, _MAX_P99_SECONDS)):
        lag = lags[len(lags) * percent // 100]
        yield Row(
            f"recorded → signed, p{percent} / goal", f"{goal:.1f} s", f"{lag:.2f} s",
            lag / goal, at_most=1,
        )  # fmt: skip


def _create_backlog(owner: Connection, rounds: int) -> int:
    for _ in range(rounds):
        owner.execute(_FILL, [_BODY])
    row = owner.execute("SELECT count(*) FROM audit_pending").fetchone()
    return int(row[0]) if row else 0


def _time(work: Callable[[], None]) -> float:
    started_at = time.perf_counter()
    work()
    return time.perf_counter() - started_at


def _copy(owner: Connection) -> None:
    """Insert as many rows into a table with the same indexes, batch size and durability."""
    owner.execute(
        "CREATE TABLE bench_plain (idx bigint, event_id bigint PRIMARY KEY, leaf_hash bytea)"
    )
    owner.execute("CREATE INDEX ON bench_plain (idx)")
    last = 0
    while rows := owner.execute(_PLAIN, [last, MAX_BATCH_SIZE]).fetchall():
        last = max(event_id for (event_id,) in rows)
    owner.execute("DROP TABLE bench_plain")


def _drain(connection: Connection) -> None:
    while sequence_batch(connection):
        continue


def _measure_signing_lags(context: BenchmarkContext) -> list[float]:
    """Return the seconds from recording each event to its first signed checkpoint, in ascending order."""
    machine = context.machine
    url = machine.postgres.url("gatehouse_owner", DATABASE)
    with (
        run_processes(context, "sequencer", "signer"),
        psycopg.connect(url, autocommit=True) as owner,
    ):
        wait_until_signed(machine)
        started_at = owner.execute("SELECT clock_timestamp()").fetchone()
        _write(machine.postgres.url("gatehouse_app", DATABASE), 10 * context.seconds)
        time.sleep(_MAX_P99_SECONDS)
        rows = owner.execute(_LAGS, started_at).fetchall()
    return [float("inf") if lag is None else lag for (lag,) in rows]


def _write(url: str, seconds: float) -> None:
    """Record events from several connections, each in its own transaction."""
    deadline = time.monotonic() + seconds

    def write_events(stream: str) -> None:
        with psycopg.connect(url, autocommit=True) as connection:
            while time.monotonic() < deadline:
                connection.execute(
                    "INSERT INTO audit_event (stream, body) VALUES (%s, %s)", [stream, _BODY]
                )
                time.sleep(_PAUSE)

    writers = [threading.Thread(target=write_events, args=[f"sealed/{n}"]) for n in range(_WRITERS)]
    for writer in writers:
        writer.start()
    for writer in writers:
        writer.join()
