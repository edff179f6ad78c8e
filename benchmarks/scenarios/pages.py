"""Page latency and query counts with 100,000 change requests.

No HTML is cached, so every request costs what a user's first view of the page costs.
"""

import logging
from collections.abc import Iterator

from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext

from benchmarks.client import Measurement, Request
from benchmarks.context import BenchmarkContext
from benchmarks.data import AWAITING
from benchmarks.report import Row
from benchmarks.rounds import Measure, format_latency, measure_interleaved

PAGES = {
    # name: (Gatehouse URL, baseline URL for the same rows)
    "inbox": ("/", "/change-requests/?state=awaiting_approval&rows=20"),
    "project": ("/projects/service-7/", "/change-requests/?project=service-7&rows=12"),
    "25 change requests": ("/change-requests/", "/change-requests/?rows=25"),
    "change request": (f"/change-requests/{AWAITING[0]}/", f"/change-requests/{AWAITING[0]}/"),
}
_MAX_QUERIES = 8
_MAX_P95_MS = 100
_P95_SAMPLES = 200


def _client(session: str) -> Client:
    client = Client(headers={"host": "localhost"})
    client.cookies["sessionid"] = session
    return client


def count_queries(client: Client, path: str) -> int:
    """Return the page's query count, including the session and user queries."""
    for _ in range(2):  # the first request fills the per-process caches
        with CaptureQueriesContext(connection) as queries:
            response = client.get(path)
    assert response.status_code == 200, (path, response.status_code)  # noqa: PLR2004 -- OK
    return len(queries)


def _p95_ms(burst: Measure) -> float:
    """Return the 95th percentile of the latency, over enough requests to be meaningful."""
    load = Measurement()
    while len(load.latencies) < _P95_SAMPLES:
        load.latencies += burst().latencies
    return load.percentile(95) * 1000


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Request one page at a time as a user with a role in 200 projects."""
    session, plain_session = context.session("sofia"), context.baseline_session
    rounds = max(2, context.rounds - 2)
    logging.disable(logging.INFO)
    for name, (path, plain_path) in PAGES.items():
        client = _client(context.dataset.sessions["sofia"])
        count = count_queries(client, path)
        yield Row(f"{name} page: queries", "", str(count), count, at_most=_MAX_QUERIES)
        ours = context.one_at_a_time(context.ours, Request(path, headers=session))
        plain = Request(plain_path, headers=plain_session)
        pair = measure_interleaved(context.one_at_a_time(context.baseline, plain), ours, rounds)
        yield Row(
            f"{name} page / select_related + Django template", format_latency(pair.baseline, 50),
            format_latency(pair.ours, 50), pair.latency_ratio(50),
        )  # fmt: skip
        p95 = _p95_ms(ours)
        yield Row(
            f"{name} page: p95 in ms at {context.dataset.size:,} changes", "", f"{p95:.1f} ms", p95,
            at_most=_MAX_P95_MS,
        )  # fmt: skip
        small = context.one_at_a_time(context.small, Request(path, headers=session))
        scaling = measure_interleaved(small, ours, rounds)
        yield Row(
            f"{name} page at ten times the rows", format_latency(scaling.baseline, 50),
            format_latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=1.3,
        )  # fmt: skip
