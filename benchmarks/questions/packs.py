"""Time and memory to build a full evidence pack, compared with reading and compressing its entries."""

import os
import subprocess
import sys
import time
import zlib
from collections.abc import Iterator
from pathlib import Path

import psycopg

from benchmarks.history import running, sequencing, wait_until_signed
from benchmarks.machine import DATABASE, Machine
from benchmarks.memory import peak_of
from benchmarks.report import Row
from benchmarks.setting import Setting
from devkit.launcher.layout import ROOT

_MANY = 100_000
_GOAL = 120.0
"""The time allowed for ``_REFERENCE_SIZE`` change requests."""
_CHANGES = """
COPY (SELECT entry FROM audit_event WHERE stream LIKE 'change-request/%') TO STDOUT (FORMAT binary)
"""


def measure(context: Setting) -> Iterator[Row]:
    """Build a full pack and a single-project pack, each in its own process."""
    from audit.sequencer.batch import take_batch  # noqa: PLC0415 -- used only here

    machine, size = context.machine, context.ground.size
    with sequencing(machine) as connection:
        while take_batch(connection):
            continue
    with running(context, "sequencer", "signer"):
        wait_until_signed(machine)
        _, project_memory = _built(machine, "--project", "service-1")
        seconds, full_memory = _built(machine)
    plain = _compressing(machine)
    label = f"pack of {size:,} change requests"
    yield Row(
        f"{label} / reading and compressing their entries once", f"{plain:.1f} s",
        f"{seconds:.1f} s", seconds / plain,
    )  # fmt: skip
    if size * 5 >= _MANY:  # smaller packs are dominated by the report and Python's startup
        goal = _GOAL * size / _MANY
        yield Row(f"{label} / goal", f"{goal:.1f} s", f"{seconds:.1f} s", seconds / goal, at_most=1)
    yield Row(
        "  peak memory / that of a single-project pack", f"{project_memory:.0f} MB",
        f"{full_memory:.0f} MB", full_memory / project_memory, at_most=1.5,
    )  # fmt: skip


def _built(machine: Machine, *options: str) -> tuple[float, float]:
    """Return the duration of ``build_pack`` in seconds and its peak memory in MB."""
    out = machine.home / "pack.zip"
    command = [sys.executable, "manage.py", "build_pack", "--output", str(out), *options]
    started_at = time.perf_counter()
    with (machine.home / "pack.log").open("wb") as log:
        process = subprocess.Popen(
            command, cwd=ROOT, env=os.environ | machine.environment(), stdout=log, stderr=log
        )
        peak = peak_of(process)
    if process.returncode:
        raise RuntimeError(f"Building the pack failed:\n{machine.log('pack')}")
    seconds = time.perf_counter() - started_at
    Path(out).unlink()
    return seconds, peak


def _compressing(machine: Machine) -> float:
    deflate, started_at = zlib.compressobj(3), time.perf_counter()
    url = machine.postgres.url("gatehouse_app", DATABASE)
    with psycopg.connect(url) as connection, connection.cursor().copy(_CHANGES) as copy:
        for data in copy:
            deflate.compress(data)
    return time.perf_counter() - started_at
