"""Time and memory to build a full evidence pack, compared with reading and compressing its entries."""

import os
import subprocess
import sys
import time
import zlib
from collections.abc import Iterator
from pathlib import Path

import psycopg

from benchmarks.audit_log import run_processes, sequencer_connection, wait_until_signed
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, Machine
from benchmarks.memory import wait_for_peak_memory
from benchmarks.report import Row
from devkit.launcher.layout import ROOT

_REFERENCE_SIZE = 100_000
_GOAL_SECONDS = 120.0
"""The time allowed for ``_REFERENCE_SIZE`` change requests."""
_CHANGES = """
COPY (SELECT entry FROM audit_event WHERE stream LIKE 'change-request/%') TO STDOUT (FORMAT binary)
"""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Build a full pack and a single-project pack, each in its own process."""
    from audit.sequencer.batch import sequence_batch  # noqa: PLC0415 -- used only here

    machine, size = context.machine, context.dataset.size
    with sequencer_connection(machine) as connection:
        while sequence_batch(connection):
            continue
    with run_processes(context, "sequencer", "signer"):
        wait_until_signed(machine)
        _, project_memory = _time_build(machine, "--project", "service-1")
        seconds, full_memory = _time_build(machine)
    plain = _time_compression(machine)
    label = f"pack of {size:,} change requests"
    yield Row(
        f"{label} / reading and compressing their entries once", f"{plain:.1f} s",
        f"{seconds:.1f} s", seconds / plain,
    )  # fmt: skip
    if (
        size * 5 >= _REFERENCE_SIZE
    ):  # smaller packs are dominated by the report and Python's startup
        goal = _GOAL_SECONDS * size / _REFERENCE_SIZE
        yield Row(f"{label} / goal", f"{goal:.1f} s", f"{seconds:.1f} s", seconds / goal, at_most=1)
    yield Row(
        "  peak memory / that of a single-project pack", f"{project_memory:.0f} MB",
        f"{full_memory:.0f} MB", full_memory / project_memory, at_most=1.5,
    )  # fmt: skip


def _time_build(machine: Machine, *options: str) -> tuple[float, float]:
    """Return the duration of ``build_pack`` in seconds and its peak memory in MB."""
    out = machine.home / "pack.zip"
    command = [sys.executable, "manage.py", "build_pack", "--output", str(out), *options]
    started_at = time.perf_counter()
    with (machine.home / "pack.log").open("wb") as log:
        process = subprocess.Popen(
            command, cwd=ROOT, env=os.environ | machine.environment(), stdout=log, stderr=log
        )
        peak = wait_for_peak_memory(process)
    if process.returncode:
        raise RuntimeError(f"Building the pack failed:\n{machine.log('pack')}")
    seconds = time.perf_counter() - started_at
    Path(out).unlink()
    return seconds, peak


def _time_compression(machine: Machine) -> float:
    deflate, started_at = zlib.compressobj(3), time.perf_counter()
    url = machine.postgres.url("gatehouse_app", DATABASE)
    with psycopg.connect(url) as connection, connection.cursor().copy(_CHANGES) as copy:
        for data in copy:
            deflate.compress(data)
    return time.perf_counter() - started_at
