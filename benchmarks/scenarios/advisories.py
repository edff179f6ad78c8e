"""The first import of an advisory feed next to deployments, and a day's changes against a full match.

Each change request, up to 5,000, adds 40 advisories and 200 components. A tenth of the advisories,
and all that change, are about packages in use.
"""

import itertools
import logging
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Event
from typing import Any, Final

import psycopg

from benchmarks.client import Measurement
from benchmarks.cluster import wait_until
from benchmarks.context import BenchmarkContext
from benchmarks.data import run_sql
from benchmarks.machine import DATABASE, Machine
from benchmarks.memory import get_proportional_memory_mb, watch_peak_memory
from benchmarks.report import Row
from benchmarks.rounds import format_latency
from benchmarks.scenarios.carry_out import measure_apply_latency, start_worker
from deployments.advisories.importing import FeedImport
from deployments.advisories.lease import acquire_lease
from deployments.advisories.matching import match_pending
from deployments.advisories.models import Advisory, Feed, FeedSettings, Match
from deployments.advisories.tracking import match_reports
from releases.models.inventory import INDEX_FORMAT, ReportComponent
from tests.deployments.advisories.mirror import Mirror, build_archive, record

_MAX_REPORTS: Final = 5000
_DEPLOYMENTS: Final = 10


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Import through a real worker, then time the matching in this process."""
    logging.disable(logging.WARNING)
    machine, reports = context.machine, min(context.dataset.size, _MAX_REPORTS)
    with psycopg.connect(machine.postgres.url("postgres", DATABASE)) as superuser:
        run_sql(superuser, "advisories.sql", reports=reports, format=INDEX_FORMAT)
    _execute(machine, "VACUUM ANALYZE")
    with Mirror() as mirror:
        _publish(mirror, 40 * reports, changed=0)
        yield from _measure_first_import(machine, mirror)
        _publish(mirror, 40 * reports, changed=reports // 10)
        yield from _measure_changes(machine)


def _execute(machine: Machine, sql: Any) -> None:
    with machine.postgres.superuser(DATABASE) as superuser:
        superuser.execute(sql)


def _publish(mirror: Mirror, count: int, changed: int) -> None:
    mirror.responses["/npm/all.zip"] = build_archive(
        record(
            f"GHSA-{number}", "npm", f"package-{number}", aliases=[f"CVE-2020-{number}"],
            fixed="1.2.0" if number % 40 == 0 and number < 40 * changed else "1.1.0",
            severity="HIGH", summary=f"A flaw in package-{number}", details="Some text. " * 100,
        )
        for number in range(count)
    )  # fmt: skip


def _measure_first_import(machine: Machine, mirror: Mirror) -> Iterator[Row]:
    scenario, numbers = start_worker(machine), itertools.count()

    def deploy() -> float:
        return measure_apply_latency(scenario, next(numbers))

    idle = Measurement(latencies=[deploy() for _ in range(2 * _DEPLOYMENTS)][_DEPLOYMENTS:])
    busy, worker, finished = Measurement(), machine.pids["worker"], Event()
    idle_mb, started_at = get_proportional_memory_mb(worker), time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        peak = pool.submit(watch_peak_memory, worker, finished)
        try:
            mirror.enable()
            wait_until(Advisory.objects.exists)
            while len(busy.latencies) < _DEPLOYMENTS and FeedSettings.load().is_syncing:
                busy.latencies.append(deploy())
            wait_until(lambda: not FeedSettings.load().is_syncing)
        finally:
            finished.set()
    assert FeedSettings.load().synced_at, machine.log("worker")
    yield Row(
        f"first sync of {Advisory.objects.count():,} advisories: MB above the idle worker",
        f"{idle_mb:.0f} MB", f"{peak.result():.0f} MB, {time.monotonic() - started_at:.0f} s",
        peak.result() - idle_mb, at_most=300,
    )  # fmt: skip
    yield Row(
        "last approval → first apply, idle and during the import: p95 in seconds",
        format_latency([idle], 95), format_latency([busy], 95), busy.percentile(95), at_most=0.5,
    )  # fmt: skip


def _measure_changes(machine: Machine) -> Iterator[Row]:
    _execute(machine, "VACUUM ANALYZE")
    lease = acquire_lease()
    assert lease is not None
    day = FeedImport(Feed.objects.get(name="npm"), lease)
    reading, matching = _time(day.run), _time(lambda: match_pending(lease))
    matches = Match.objects.count()
    _execute(
        machine, "TRUNCATE advisories_match, advisories_trackedversion, advisories_matchedreport"
    )
    full = _time(lambda: match_reports(lease))
    assert Match.objects.count() == matches
    yield Row(
        f"matching {day.changed} changed advisories: % of matching "
        f"{ReportComponent.objects.count():,} components",
        f"{full:.1f} s", f"{matching:.2f} s", 100 * matching / full, at_most=5,
    )  # fmt: skip
    yield Row(
        "the same, with downloading and comparing the whole archive",
        f"{full:.1f} s", f"{reading + matching:.2f} s", 100 * (reading + matching) / full,
    )  # fmt: skip


def _time(work: Callable[[], None]) -> float:
    started_at = time.perf_counter()
    work()
    return time.perf_counter() - started_at
