"""The cost of the verdict endpoint, which CI jobs poll until a request is decided."""

import http.client
from collections.abc import Iterator

from benchmarks.client import Request
from benchmarks.context import BenchmarkContext
from benchmarks.data import AWAITING
from benchmarks.report import Row
from benchmarks.rounds import format_latency, format_rate, measure_interleaved


def verdict_path() -> str:
    """Return the verdict URL of a change request that awaits approval."""
    return f"/api/v1/change-requests/{AWAITING[0]}/verdict/"


def build_baseline_request(context: BenchmarkContext) -> Request:
    """Return the baseline request for the same change request."""
    return Request(f"/api/v1/change-requests/{AWAITING[0]}/", headers=context.baseline_token)


def fetch_etag(context: BenchmarkContext, path: str, name: str) -> str:
    """Return the current ETag of a path."""
    connection = http.client.HTTPConnection("127.0.0.1", context.ours)
    connection.request("GET", path, headers=dict(context.token(name)))
    response = connection.getresponse()
    response.read()
    connection.close()
    return response.headers["ETag"] or ""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Poll with eight clients, with and without ``If-None-Match``."""
    plain = context.polling(context.baseline, build_baseline_request(context))
    path, token = verdict_path(), context.token("bench-ci")
    fresh = measure_interleaved(
        plain, context.polling(context.ours, Request(path, headers=token)), context.rounds
    )
    yield Row(
        "verdict poll / DRF retrieve", format_rate(fresh.baseline), format_rate(fresh.ours),
        fresh.rate_ratio, at_least=2.5,
    )  # fmt: skip
    yield Row(
        "  p95 / DRF's p95", format_latency(fresh.baseline, 95), format_latency(fresh.ours, 95),
        fresh.latency_ratio(95), at_most=0.4,
    )  # fmt: skip
    conditional_headers = (*token, ("If-None-Match", fetch_etag(context, path, "bench-ci")))
    unchanged = Request(path, headers=conditional_headers)
    not_modified = measure_interleaved(
        plain, context.polling(context.ours, unchanged, expect=304), context.rounds
    )
    yield Row(
        "verdict unchanged (304) / DRF retrieve", format_rate(not_modified.baseline),
        format_rate(not_modified.ours),
        not_modified.rate_ratio, at_least=3,
    )  # fmt: skip
    bare = context.polling(context.baseline, Request("/bare/"))
    limit = measure_interleaved(
        bare, context.polling(context.ours, Request(path, headers=token)), context.rounds
    )
    yield Row(
        "verdict poll / bare Django view",
        format_rate(limit.baseline),
        format_rate(limit.ours),
        limit.rate_ratio,
    )
