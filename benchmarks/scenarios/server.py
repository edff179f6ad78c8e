"""Compare WSGI servers: gunicorn with threads against granian, if it is installed."""

import importlib.util
import sys
from collections.abc import Iterator

from benchmarks.client import Request
from benchmarks.context import BenchmarkContext
from benchmarks.machine import wait_for_server
from benchmarks.report import Row
from benchmarks.rounds import format_rate, measure_interleaved
from benchmarks.scenarios.verdict import verdict_path
from devkit.launcher.ports import free_port


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Compare a bare view, the verdict and a list. Yield nothing if granian is not installed."""
    if importlib.util.find_spec("granian") is None:
        return
    baseline = {"DJANGO_SETTINGS_MODULE": "benchmarks.baseline.settings"}
    plain = _start_granian(
        context, "granian-plain", "benchmarks.baseline.wsgi:application", **baseline
    )
    ours = _start_granian(context, "granian-ours", "portal.wsgi:application")
    verdict = Request(verdict_path(), headers=context.token("bench-ci"))
    listing = Request("/api/v1/change-requests/?state=deployed", headers=verdict.headers)
    for label, request, granian_port, gunicorn_port in (
        ("bare view", Request("/bare/"), plain, context.baseline),
        ("verdict poll", verdict, ours, context.ours),
        ("list of 50", listing, ours, context.ours),
    ):
        pair = measure_interleaved(
            context.polling(granian_port, request),
            context.polling(gunicorn_port, request),
            context.rounds,
        )
        yield Row(
            f"{label}: gunicorn's threads / granian",
            format_rate(pair.baseline),
            format_rate(pair.ours),
            pair.rate_ratio,
        )


def _start_granian(context: BenchmarkContext, name: str, application: str, **overrides: str) -> int:
    port = free_port()
    command = [sys.executable, "-m", "granian", "--interface", "wsgi", "--host", "127.0.0.1"]
    command += ["--port", str(port), "--workers", "2", "--blocking-threads", "4"]
    command += ["--no-ws", "--log-level", "warning", application]
    context.machine.spawn(name, command, **context.machine.environment(**overrides))
    wait_for_server(port, context.machine.home / f"{name}.log")
    return port
