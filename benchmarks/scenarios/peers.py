"""The cost of auditing an update, compared with no auditing and with other audit libraries."""

import os
import subprocess
import sys
from collections.abc import Iterator, Mapping

from benchmarks.client import Measurement
from benchmarks.context import BenchmarkContext
from benchmarks.machine import Machine
from benchmarks.report import Row
from benchmarks.rounds import Comparison, Measure, measure_interleaved
from devkit.launcher.layout import ROOT

_HOME = ROOT / ".gatehouse" / "peers"
_LOCK = ROOT / "requirements" / "peers.lock"
_PEERS_DATABASE = "bench_peers"
_PEERS = {
    "followed": "django-pghistory",
    "logged": "django-auditlog",
    "kept": "django-simple-history",
}
_OURS_SETTINGS = "benchmarks.peers.ours"


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Update rows in sequence from one client, with durable commits."""
    machine, changes = context.machine, 50 * context.rounds
    try:
        theirs_python = _ensure_environment()
    except subprocess.CalledProcessError:
        print("bench: skipping peers because the package index is unreachable", flush=True)
        return
    ours = machine.environment(DJANGO_SETTINGS_MODULE=_OURS_SETTINGS)
    theirs = machine.environment(
        _PEERS_DATABASE, DJANGO_SETTINGS_MODULE="benchmarks.peers.settings"
    )
    _prepare(machine, theirs_python, ours, theirs)
    our_process = _UpdateProcess(sys.executable, ours)
    peer_process = _UpdateProcess(theirs_python, theirs)
    try:
        recorded = our_process.times("recorded", changes)
        pair = measure_interleaved(our_process.times("plain", changes), recorded, context.rounds)
        yield _row("without an event", pair, at_most=1.25)
        for variant, name in _PEERS.items():
            pair = measure_interleaved(
                peer_process.times(variant, changes), recorded, context.rounds
            )
            yield _row(name, pair, at_most=1)
        pair = measure_interleaved(
            peer_process.times("plain", changes),
            our_process.times("plain", changes),
            context.rounds,
        )
        yield Row(
            "  unaudited update in our process / in theirs", _format_time_per_update(pair.baseline),
            _format_time_per_update(pair.ours), 1 / pair.rate_ratio,
        )  # fmt: skip
    finally:
        our_process.stop()
        peer_process.stop()


def _row(other: str, pair: Comparison, *, at_most: float) -> Row:
    label = f"update with an audit event, in Python / {other}"
    ratio = 1 / pair.rate_ratio
    return Row(
        label,
        _format_time_per_update(pair.baseline),
        _format_time_per_update(pair.ours),
        ratio,
        at_most=at_most,
    )


def _format_time_per_update(loads: object) -> str:
    times = sorted(1 / load.rate for load in loads)  # type: ignore[attr-defined]  # a sequence of measurements
    return f"{times[len(times) // 2] * 1000:.2f} ms"


class _UpdateProcess:
    """A subprocess that performs updates on request."""

    def __init__(self, python: str, environment: Mapping[str, str]) -> None:
        self._process = subprocess.Popen(
            [python, "-m", "benchmarks.peers"], cwd=ROOT, env=os.environ | dict(environment),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip

    def times(self, variant: str, changes: int) -> Measure:
        """Return a function that times ``changes`` updates with the given variant."""

        def work() -> Measurement:
            assert self._process.stdin is not None
            assert self._process.stdout is not None
            self._process.stdin.write(f"{variant} {changes}\n")
            self._process.stdin.flush()
            seconds = float(self._process.stdout.readline())
            return Measurement(seconds=seconds, latencies=[seconds / changes] * changes)

        return work

    def stop(self) -> None:
        """Stop the subprocess."""
        self._process.communicate()


def _ensure_environment() -> str:
    """Return the interpreter of the peer libraries' environment, creating it if needed."""
    python, stamp = _HOME / "bin" / "python", _HOME / ".ready"
    lock_content = _LOCK.read_text()
    if not (stamp.is_file() and stamp.read_text() == lock_content):
        subprocess.run([sys.executable, "-m", "venv", "--clear", str(_HOME)], check=True)
        install = [str(python), "-m", "pip", "--disable-pip-version-check", "-q", "install"]
        install += ["--require-hashes", "--no-deps", "--only-binary", ":all:", "-r", str(_LOCK)]
        subprocess.run(install, check=True, stderr=subprocess.DEVNULL)
        stamp.write_text(lock_content)
    return str(python)


def _prepare(
    machine: Machine, python: str, ours: Mapping[str, str], theirs: Mapping[str, str]
) -> None:
    """Create the tables in both databases as the schema owner."""
    machine.postgres.prepare(_PEERS_DATABASE)
    for interpreter, environment, commands in (
        (python, theirs, (["migrate"], ["migrate", "--run-syncdb"], ["pgtrigger", "install"])),
        (sys.executable, ours, (["migrate", "--run-syncdb"],)),
    ):
        for arguments in commands:
            subprocess.run(
                [interpreter, "-m", "django", *arguments], cwd=ROOT, check=True,
                env=os.environ | dict(environment) | {"GATEHOUSE_DB_ROLE": "owner"},
                stdout=subprocess.DEVNULL,
            )  # fmt: skip
