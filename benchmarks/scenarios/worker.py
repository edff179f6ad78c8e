"""Worker throughput for tasks that write an audited change."""

import itertools
import sys
import time
from collections.abc import Iterator

from celery import Celery
from django.db.models import Max, Min

from audit.models import Event
from benchmarks.client import Measurement
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from benchmarks.rounds import Measure, format_rate, measure_interleaved

CONCURRENCY = "4"
_TASK_NAME = "benchmarks.audited"
_TIMEOUT_SECONDS = 120.0


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Alternate between two workers, each with four processes and its own queue."""
    count = 400 if context.rounds > 3 else 100  # noqa: PLR2004 -- not a quick run
    variants = [_start_worker(context, name, count) for name in ("plain", "ours")]
    pair = measure_interleaved(variants[0], variants[1], context.rounds)
    yield Row(
        "audited tasks / Celery's default settings", format_rate(pair.baseline), format_rate(pair.ours),
        pair.rate_ratio, at_least=3,
    )  # fmt: skip


def _start_worker(context: BenchmarkContext, name: str, count: int) -> Measure:
    """Start a worker and return a function that measures how fast it drains its queue."""
    queue = f"bench_{name}"
    command = [sys.executable, "-m", "celery", "--app", f"benchmarks.workers.{name}", "worker"]
    command += ["--queues", queue, "--concurrency", CONCURRENCY, "--hostname", f"{name}@%h"]
    command += ["--loglevel", "WARNING", "--without-gossip", "--without-mingle"]
    context.machine.spawn(queue, command, **context.machine.environment())
    client = Celery("bench", broker=context.machine.environment()["REDIS_URL"])
    numbers = itertools.count()

    def drain() -> Measurement:
        before = Event.objects.aggregate(last=Max("pk"))["last"] or 0
        for _ in range(count):
            client.send_task(_TASK_NAME, args=[next(numbers)], queue=queue)
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        events = Event.objects.filter(pk__gt=before, type="catalog.project_changed")
        while events.count() < count:
            if time.monotonic() > deadline:
                raise TimeoutError(f"Timed out waiting for {queue}:\n{context.machine.log(queue)}")
            time.sleep(0.1)
        times = events.aggregate(first=Min("recorded_at"), last=Max("recorded_at"))
        return Measurement((times["last"] - times["first"]).total_seconds(), [0.0] * count)

    return drain
