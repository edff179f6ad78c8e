"""From an event to its message, receivers beside a dead one, and how long the client takes to begin."""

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
from benchmarks.client import Load
from benchmarks.data import AWAITING
from benchmarks.history import running, wait_until_sealed
from benchmarks.machine import end
from benchmarks.report import Row
from benchmarks.setting import Setting
from catalog.models import User
from devkit.launcher.layout import ROOT
from devkit.launcher.ports import free_port
from integrations.notifications.models import Delivery, LogCursor, Subscription
from releases.actions.withdraw import withdraw

_SOON = 600.0
_TOLD_WITHIN = 2.0
"""Seconds, for 95 of 100 events."""
_NOT_DELAYED = 1.25
_BEGINS_WITHIN = 150.0
"""Milliseconds beside Python's own start."""
_CLIENT = str(ROOT / "integrations" / "cli" / "gatehouse.py")
_RECEIVERS = 10


def measure(setting: Setting) -> Iterator[Row]:
    """Run sequencer and notifier as `make run` does, and take messages on loopback."""
    less = 1 if setting.rounds > 3 else 10  # noqa: PLR2004 -- a quick run
    secrets = setting.machine.home / "hooks"
    secrets.mkdir()
    (secrets / "hook").write_text("only-for-measuring")
    with running(setting, "sequencer"), _receiver() as (place, came):
        wait_until_sealed(setting.machine)
        tree = Tree.objects.get()
        LogCursor.objects.update(origin=tree.origin, size=tree.size, told_until=timezone.now())
        notifier = setting.machine.spawn(
            "notifier", [sys.executable, "manage.py", "notifier"],
            **setting.machine.environment(NOTIFICATION_SECRETS_DIR=str(secrets)),
        )  # fmt: skip
        yield _delay(place, came, 50 // less)
        yield _beside_a_dead_one(place, came, 10_000 // less)
        end(notifier)
    yield _begun()


def _delay(place: str, came: dict[str, list[float]], count: int) -> Row:
    """Withdraw one request after the other, and wait for the message about each but the first.

    That one also waits for the notifier to start.
    """
    _subscribed(f"{place}/told", events=["rejected"])
    admin = User.objects.get(username="admin")
    waits = []
    for number in AWAITING[-count - 1 :]:
        withdraw(number, by=admin)
        began, had = time.monotonic(), len(came["/told"])
        _until(lambda had=had: len(came["/told"]) > had)  # type: ignore[misc]  # mypy infers no lambda with a default
        waits.append(came["/told"][-1] - began)
    load = Load(latencies=waits[1:])
    figures = f"p50 {load.percentile(50):.2f} s, p95 {load.percentile(95):.2f} s"
    return Row(
        "event → message handed over: p95 in seconds", f"{_TOLD_WITHIN:g} s", figures,
        load.percentile(95), at_most=_TOLD_WITHIN,
    )  # fmt: skip


def _beside_a_dead_one(place: str, came: dict[str, list[float]], count: int) -> Row:
    """Send one half to receivers that answer; then the other while as much waits for one that does not."""
    living = [_subscribed(f"{place}/{number}") for number in range(_RECEIVERS)]
    dead = _subscribed(f"http://127.0.0.1:{free_port()}/dead")
    half = count // 2

    def seconds(*more: Subscription) -> float:
        before = sum(map(len, came.values()))
        began = time.monotonic()
        _due([*living, *more], half // _RECEIVERS)
        _until(lambda: sum(map(len, came.values())) - before >= half)
        return time.monotonic() - began

    alone, beside = seconds(), seconds(dead)
    return Row(
        f"{count:,} messages, half of them beside a dead receiver: time of that half / the other",
        f"{half / alone:,.0f}/s", f"{half / beside:,.0f}/s", beside / alone, at_most=_NOT_DELAYED,
    )  # fmt: skip


def _begun() -> Row:
    """Start Python and the client in turns, and count what the processor did: others may be busy too."""
    bare, ours = [], []
    for _ in range(15):
        bare.append(_milliseconds("-c", "pass"))
        ours.append(_milliseconds(_CLIENT, "request", "--help"))
    more = median(ours) - median(bare)
    return Row(
        "the client's start beside Python's own: ms", f"{median(bare):.0f} ms", f"{median(ours):.0f} ms",
        more, at_most=_BEGINS_WITHIN,
    )  # fmt: skip


def _milliseconds(*words: str) -> float:
    before = os.times()
    subprocess.run([sys.executable, "-I", *words], check=True, stdout=subprocess.DEVNULL)
    after = os.times()
    return 1000 * (
        after.children_user + after.children_system - before.children_user - before.children_system
    )


def _subscribed(address: str, **more: object) -> Subscription:
    admin = User.objects.get(username="admin")
    return Subscription.objects.create(
        owner=admin, channel="webhook", address=address, secret="hook", **more
    )


def _due(receivers: list[Subscription], each: int) -> None:
    now = timezone.now()
    Delivery.objects.bulk_create(
        Delivery(subscription=to, message_id=f"{now:%H%M%S%f}.{number}", kind="test", due_at=now)
        for to in receivers
        for number in range(each)
    )


@contextmanager
def _receiver() -> Iterator[tuple[str, dict[str, list[float]]]]:
    """Yield an address, and when something came to each path below it."""
    came: dict[str, list[float]] = defaultdict(list)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            came[self.path].append(time.monotonic())
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            """Say nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}", came
    server.shutdown()


def _until(there: Callable[[], bool]) -> None:
    deadline = time.monotonic() + _SOON
    while not there():
        if time.monotonic() > deadline:
            raise TimeoutError("It did not happen in time.")
        time.sleep(0.01)
