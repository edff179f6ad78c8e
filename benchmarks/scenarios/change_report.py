"""The change report's first page beside the Changes page, and the time and memory of its CSV file."""

import time
import tracemalloc
from collections.abc import Iterator
from datetime import datetime
from statistics import median

from assurance.change_report.csv_export import iter_csv
from assurance.change_report.rows import iter_rows
from assurance.change_report.scope import ReportScope
from benchmarks.client import Request, generate_load, repeat_request
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from deployments.models import Deployment

_FILTERS = ("tier=production", "tier=", "tier=production&project=service-7")


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Read every project as an administrator, without a limit on the period."""
    for query in _FILTERS:
        rounds = [
            (
                _time_page(context, "/change-requests/"),
                _time_page(context, f"/audit/change-report/?{query}"),
            )
            for _ in range(context.rounds)
        ]
        changes, report = map(median, zip(*rounds, strict=True))
        yield Row(
            f"change report ({query}) / Changes page",
            f"{changes * 1000:.0f} ms", f"{report * 1000:.0f} ms", report / changes, at_most=3,
        )  # fmt: skip
    times = Deployment.objects.order_by("-started_at").values_list("started_at", flat=True)
    tenth = times[times.count() // 10]
    (few, few_seconds), (count, seconds) = _export(tenth), _export(None)
    yield Row(
        f"CSV, time per row: {count:,} rows / {few:,} rows",
        f"{few_seconds:.1f} s", f"{seconds:.1f} s", seconds / count / (few_seconds / few), at_most=1.3,
    )  # fmt: skip
    small, large = _trace_memory(tenth), _trace_memory(None)
    yield Row(
        "  peak Python memory", f"{small:.1f} MB", f"{large:.1f} MB", large / small, at_most=1.3
    )


def _time_page(context: BenchmarkContext, path: str) -> float:
    requests = repeat_request(Request(path, headers=context.session("admin")))
    return generate_load(context.ours, requests, seconds=context.seconds, clients=1).percentile(50)


def _export(since: datetime | None) -> tuple[int, float]:
    started_at = time.perf_counter()
    chunks = iter_csv(iter_rows(ReportScope(projects=None, since=since)), ())
    return sum(chunk.count("\r\n") for chunk in chunks) - 1, time.perf_counter() - started_at


def _trace_memory(since: datetime | None) -> float:
    tracemalloc.start()
    _export(since)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    return peak / 2**20
