"""Notification latency, throughput with an unreachable receiver, and CLI startup time."""

import os
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from statistics import median
from threading import Thread

from django.utils import timezone

from audit.models import Tree
from benchmarks.audit_log import run_processes, wait_until_sealed
from benchmarks.client import Measurement
from benchmarks.context import BenchmarkContext
from benchmarks.data import AWAITING
from benchmarks.machine import stop_process
from benchmarks.report import Row
from catalog.models import User
from devkit.launcher.layout import ROOT
from devkit.launcher.ports import free_port
from integrations.notifications.models import Delivery, LogCursor, Subscription
from releases.actions.withdraw import withdraw

_TIMEOUT_SECONDS = 600.0
_MAX_P95_SECONDS = 2.0
"""The p95 latency goal."""
_MAX_SLOWDOWN = 1.25
_MAX_STARTUP_MS = 150.0
"""The startup time allowed on top of the Python interpreter's."""
_CLIENT = str(ROOT / "integrations" / "cli" / "gatehouse.py")
_RECEIVERS = 10


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Run the sequencer and notifier as `make run` does, and receive webhooks on loopback."""
    divisor = 1 if context.rounds > 3 else 10  # noqa: PLR2004 -- a quick run
    secrets = context.machine.home / "hooks"
    secrets.mkdir()
    (secrets / "hook").write_text("only-for-measuring")
    with run_processes(context, "sequencer"), _receiver() as (url, arrivals):
        wait_until_sealed(context.machine)
        tree = Tree.objects.get()
        LogCursor.objects.update(origin=tree.origin, size=tree.size, told_until=timezone.now())
        notifier = context.machine.spawn(
            "notifier", [sys.executable, "manage.py", "notifier"],
            **context.machine.environment(NOTIFICATION_SECRETS_DIR=str(secrets)),
        )  # fmt: skip
        yield _measure_latency(url, arrivals, 50 // divisor)
        yield _measure_with_dead_receiver(url, arrivals, 10_000 // divisor)
        stop_process(notifier)
    yield _measure_cli_startup()


def _measure_latency(url: str, arrivals: dict[str, list[float]], count: int) -> Row:
    """Withdraw requests in sequence and time the notification for each.

    The first sample is discarded, because it includes the notifier's startup.
    """
    _subscribe(f"{url}/told", events=["rejected"])
    admin = User.objects.get(username="admin")
    waits = []
    for number in AWAITING[-count - 1 :]:
        withdraw(number, by=admin)
        started_at, received = time.monotonic(), len(arrivals["/told"])
        _wait_until(lambda received=received: len(arrivals["/told"]) > received)  # type: ignore[misc]  # mypy cannot infer a lambda with defaults
        waits.append(arrivals["/told"][-1] - started_at)
    load = Measurement(latencies=waits[1:])
    figures = f"p50 {load.percentile(50):.2f} s, p95 {load.percentile(95):.2f} s"
    return Row(
        "event → notification delivered: p95 in seconds", f"{_MAX_P95_SECONDS:g} s", figures,
        load.percentile(95), at_most=_MAX_P95_SECONDS,
    )  # fmt: skip


def _measure_with_dead_receiver(url: str, arrivals: dict[str, list[float]], count: int) -> Row:
    """Send half of the messages to healthy receivers, then the rest with an unreachable one added."""
    healthy = [_subscribe(f"{url}/{number}") for number in range(_RECEIVERS)]
    dead = _subscribe(f"http://127.0.0.1:{free_port()}/dead")
    half = count // 2

    def seconds(*extra: Subscription) -> float:
        before = sum(map(len, arrivals.values()))
        started_at = time.monotonic()
        _queue_deliveries([*healthy, *extra], half // _RECEIVERS)
        _wait_until(lambda: sum(map(len, arrivals.values())) - before >= half)
        return time.monotonic() - started_at

    alone, with_dead = seconds(), seconds(dead)
    return Row(
        f"{count:,} messages: time with an unreachable receiver / without",
        f"{half / alone:,.0f}/s", f"{half / with_dead:,.0f}/s", with_dead / alone, at_most=_MAX_SLOWDOWN,
    )  # fmt: skip


def _measure_cli_startup() -> Row:
    """Alternate between starting Python and the CLI. Use CPU time, which other load does not affect."""
    bare, ours = [], []
    for _ in range(15):
        bare.append(_cpu_ms("-c", "pass"))
        ours.append(_cpu_ms(_CLIENT, "request", "--help"))
    extra = median(ours) - median(bare)
    return Row(
        "CLI startup above Python's own: ms", f"{median(bare):.0f} ms", f"{median(ours):.0f} ms",
        extra, at_most=_MAX_STARTUP_MS,
    )  # fmt: skip


def _cpu_ms(*arguments: str) -> float:
    before = os.times()
    subprocess.run([sys.executable, "-I", *arguments], check=True, stdout=subprocess.DEVNULL)
    after = os.times()
    return 1000 * (
        after.children_user + after.children_system - before.children_user - before.children_system
    )


def _subscribe(address: str, **extra: object) -> Subscription:
    admin = User.objects.get(username="admin")
    return Subscription.objects.create(
        owner=admin, channel="webhook", address=address, secret="hook", **extra
    )


def _queue_deliveries(receivers: list[Subscription], count: int) -> None:
    now = timezone.now()
    Delivery.objects.bulk_create(
        Delivery(
            subscription=receiver, message_id=f"{now:%H%M%S%f}.{number}", kind="test", due_at=now
        )
        for receiver in receivers
        for number in range(count)
    )


@contextmanager
def _receiver() -> Iterator[tuple[str, dict[str, list[float]]]]:
    """Yield the receiver's URL and the arrival times of requests by path."""
    arrivals: dict[str, list[float]] = defaultdict(list)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            arrivals[self.path].append(time.monotonic())
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            """Disable request logging."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}", arrivals
    server.shutdown()


def _wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("Timed out waiting for the condition.")
        time.sleep(0.01)
