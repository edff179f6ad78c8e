"""Data and measurements shared by the benchmarks of pages that span all projects."""

from collections.abc import Iterator

import psycopg
from django.test import Client

from benchmarks.client import Measurement, Request
from benchmarks.context import BenchmarkContext
from benchmarks.data import fill_derived_tables, run_sql
from benchmarks.machine import DATABASE, SMALL_DATABASE
from benchmarks.report import Row
from benchmarks.rounds import format_latency, measure_interleaved
from benchmarks.scenarios.pages import count_queries
from releases.models import ReportComponent

_BASELINE_PATH = "/change-requests/?rows=25"
_MAX_P95_MS = 200
_P95_SAMPLES = 100
_MAX_SCALING = 1.5


def load_components(context: BenchmarkContext) -> None:
    """Add ten component rows per change request to both databases, unless they have them."""
    if ReportComponent.objects.exists():
        return
    for database in (DATABASE, SMALL_DATABASE):
        with psycopg.connect(context.machine.postgres.url("postgres", database)) as superuser:
            run_sql(superuser, "inventory.sql")
    fill_derived_tables(context.machine)
    print(
        f"    {context.dataset.projects:,} projects, {ReportComponent.objects.count():,} components"
    )


def measure_page(
    context: BenchmarkContext,
    name: str,
    path: str,
    *,
    max_scaling: float | None = _MAX_SCALING,
    max_p95_ms: int = _MAX_P95_MS,
) -> Iterator[Row]:
    """Request the page as a user with a role in every project."""
    client = Client(headers={"host": "localhost"})
    client.cookies["sessionid"] = context.dataset.sessions["sofia"]
    count = count_queries(client, path)
    yield Row(f"{name}: queries", "", str(count), count)
    request, rounds = Request(path, headers=context.session("sofia")), max(2, context.rounds - 2)
    ours = context.one_at_a_time(context.ours, request)
    plain = Request(_BASELINE_PATH, headers=context.baseline_session)
    pair = measure_interleaved(context.one_at_a_time(context.baseline, plain), ours, rounds)
    yield Row(
        f"{name} / 25 rows in a Django template", format_latency(pair.baseline, 50),
        format_latency(pair.ours, 50), pair.latency_ratio(50),
    )  # fmt: skip
    load = Measurement()
    while len(load.latencies) < _P95_SAMPLES:
        load.latencies += ours().latencies
    p95 = load.percentile(95) * 1000
    yield Row(f"{name}: p95 in ms", "", f"{p95:.1f} ms", p95, at_most=max_p95_ms)
    scaling = measure_interleaved(context.one_at_a_time(context.small, request), ours, rounds)
    yield Row(
        f"{name} at ten times the rows", format_latency(scaling.baseline, 50),
        format_latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=max_scaling,
    )  # fmt: skip
