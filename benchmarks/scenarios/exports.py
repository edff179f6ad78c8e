"""Speed and memory use of an audit log export, compared with ``COPY`` of the same data."""

import os
import subprocess
import sys
import time
from collections.abc import Iterator

import psycopg

from benchmarks.audit_log import fill_audit_log
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, Machine
from benchmarks.memory import wait_for_peak_memory
from benchmarks.report import Row
from devkit.launcher.layout import ROOT

_ROUNDS = 2
_MAX_EXTRA_MB = 64.0
"""The memory limit in MB, on top of what an empty export uses."""
_COPY_QUERIES = {
    "jsonl": """
        COPY (SELECT json_build_object('entry', convert_from(e.entry, 'UTF8')::json, 'index', l.idx,
                                       'leaf_hash', encode(l.leaf_hash, 'hex'))
              FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id ORDER BY l.idx) TO STDOUT
    """,
    "csv": """
        COPY (SELECT l.idx, e.uid, e.recorded_at, e.stream, e.stream_seq, e.type, e.facts ->> 'outcome',
                     e.actor, e.facts #>> '{actor,kind}', e.project, e.facts #>> '{object,type}',
                     e.facts #>> '{object,id}', e.facts #>> '{object,label}', e.facts #>> '{source,channel}',
                     e.db_user, encode(l.leaf_hash, 'hex')
              FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id ORDER BY l.idx) TO STDOUT (FORMAT csv)
    """,
}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Export the whole log with the command and with ``COPY``. Both write to a file."""
    machine = context.machine
    fill_audit_log(machine, context.entries)
    _, base_memory = _time_export(machine, "jsonl", "--after", "999999999")
    for file_format, query in _COPY_QUERIES.items():
        plain = min(_time_copy(machine, query) for _ in range(_ROUNDS))
        runs = [_time_export(machine, file_format) for _ in range(_ROUNDS)]
        seconds = min(seconds for seconds, _ in runs)
        label = f"export of {context.entries:,} entries as {file_format}"
        yield Row(
            f"{label} / COPY of the same data", f"{context.entries / plain:,.0f}/s",
            f"{context.entries / seconds:,.0f}/s", plain / seconds, at_least=0.8,
        )  # fmt: skip
        peak = max(peak for _, peak in runs)
        yield Row(
            "  memory above an empty export / 64 MB", f"{base_memory:.0f} MB",
            f"{peak:.0f} MB", (peak - base_memory) / _MAX_EXTRA_MB, at_most=1,
        )  # fmt: skip


def _time_copy(machine: Machine, query: str) -> float:
    url = machine.postgres.url("gatehouse_app", DATABASE)
    with psycopg.connect(url) as connection, (machine.home / "export").open("wb") as out:
        started_at = time.perf_counter()
        with connection.cursor().copy(query) as copy:
            for data in copy:
                out.write(data)
    return time.perf_counter() - started_at


def _time_export(machine: Machine, file_format: str, *options: str) -> tuple[float, float]:
    """Return the export's duration from its first byte, and its peak memory in MB."""
    out = machine.home / "export"
    command = [
        sys.executable,
        "manage.py",
        "export_log",
        "--output",
        str(out),
        "--format",
        file_format,
    ]
    out.unlink(missing_ok=True)
    with (machine.home / "export.log").open("wb") as log:
        process = subprocess.Popen(
            [*command, *options], cwd=ROOT, env=os.environ | machine.environment(), stdout=log,
            stderr=log,
        )  # fmt: skip
        # Exclude Django's startup time.
        while not out.exists() and process.poll() is None:
            time.sleep(0.01)
        started_at = time.perf_counter()
        peak = wait_for_peak_memory(process)
    if process.returncode:
        raise RuntimeError(f"The export failed:\n{machine.log('export')}")
    return time.perf_counter() - started_at, peak
