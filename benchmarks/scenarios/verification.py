"""Time to verify a long audit log, with the offline verifier and with the nightly database check."""

import hashlib
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import psycopg

from audit.integrity.verification import verify_log
from audit.publishing.paths import CHECKPOINT_FILE, VERIFIER_KEYS_FILE
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.merkle import MerkleFrontier
from audit.tlog.notes import Note
from audit.tlog.tiles import TILE_WIDTH, Tile, decode_bundle
from audit.verify import gatehouse_verify
from benchmarks.audit_log import fill_audit_log, run_processes, wait_until_sealed, wait_until_signed
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, Machine
from benchmarks.report import Row

_A_MILLION = 1_000_000
_GOAL_SECONDS, _MAX_HASHING_RATIO = 10.0, 3.0
"""Seconds allowed for a million entries, and the allowed multiple of the raw hashing time."""
_ENTRIES = """
COPY (SELECT e.entry FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id ORDER BY l.idx)
TO STDOUT (FORMAT binary)
"""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Fill, sign and publish the log, then verify it. File timings are the best of two runs."""
    machine = context.machine
    fill_audit_log(machine, context.entries)
    with run_processes(context, "sequencer", "signer"):
        wait_until_sealed(machine)
        wait_until_signed(machine)
    files = Path(machine.environment()["LOG_ROOT"])
    size = Checkpoint.from_text(Note.parse((files / CHECKPOINT_FILE).read_bytes()).text).size
    hashing = min(_time_hashing(files, size) for _ in range(2))
    from_files = min(_time_verifier(files) for _ in range(2))
    yield from _rows(f"verifier on the files of {size:,} entries", from_files, hashing, size)
    reading = _time_reading(machine)
    from_database = _time_nightly_check()
    yield Row(
        "  nightly verification with files and columns / reading and hashing the entries alone",
        f"{reading:.1f} s", f"{from_database:.1f} s", from_database / reading,
    )  # fmt: skip


def _rows(label: str, ours: float, hashing: float, size: int) -> Iterator[Row]:
    yield Row(
        f"{label} / raw hashing", f"{hashing:.1f} s", f"{ours:.1f} s", ours / hashing,
        at_most=_MAX_HASHING_RATIO,
    )  # fmt: skip
    goal = _GOAL_SECONDS * size / _A_MILLION
    yield Row(f"{label} / goal", f"{goal:.1f} s", f"{ours:.1f} s", ours / goal, at_most=1)


def _time_hashing(files: Path, size: int) -> float:
    """Return the seconds that one process takes to hash the leaves, nodes and root."""
    frontier, elapsed = MerkleFrontier(), 0.0
    for index in range(-(-size // TILE_WIDTH)):
        tile = Tile(None, index, min(TILE_WIDTH, size - index * TILE_WIDTH))
        entries = decode_bundle((files / tile.path).read_bytes())
        started_at = time.perf_counter()
        frontier.extend([hashlib.sha256(b"\x00" + entry).digest() for entry in entries])
        elapsed += time.perf_counter() - started_at
    return elapsed


def _time_verifier(files: Path) -> float:
    command = [sys.executable, gatehouse_verify.__file__, str(files), "--log-key"]
    started_at = time.perf_counter()
    subprocess.run(
        [*command, str(files / VERIFIER_KEYS_FILE)], check=True, stdout=subprocess.DEVNULL
    )
    return time.perf_counter() - started_at


def _time_reading(machine: Machine) -> float:
    frontier, leaves = MerkleFrontier(), []
    started_at = time.perf_counter()
    url = machine.postgres.url("gatehouse_app", DATABASE)
    with psycopg.connect(url) as connection, connection.cursor().copy(_ENTRIES) as copy:
        copy.set_types(["bytea"])
        for (entry,) in copy.rows():
            leaves.append(hashlib.sha256(b"\x00" + entry).digest())
            if len(leaves) == TILE_WIDTH:
                frontier.extend(leaves)
                leaves.clear()
    frontier.extend(leaves)
    return time.perf_counter() - started_at


def _time_nightly_check() -> float:
    started_at = time.perf_counter()
    result = verify_log()
    elapsed = time.perf_counter() - started_at
    if not result.ok:
        raise RuntimeError(f"The benchmark's audit log failed verification: {result.findings}")
    return elapsed
