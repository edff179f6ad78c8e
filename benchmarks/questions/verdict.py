"""The cost of the verdict endpoint, which CI jobs poll until a request is decided."""

import http.client
from collections.abc import Iterator

from benchmarks.client import Request
from benchmarks.data import AWAITING
from benchmarks.report import Row
from benchmarks.rounds import interleaved, latency, rate
from benchmarks.setting import Setting


def verdict_path() -> str:
    """Return the verdict URL of a change request that awaits approval."""
    return f"/api/v1/change-requests/{AWAITING[0]}/verdict/"


def plain_read(context: Setting) -> Request:
    """Return the baseline request for the same change request."""
    return Request(f"/api/v1/change-requests/{AWAITING[0]}/", headers=context.baseline_token)


def etag_of(context: Setting, path: str, name: str) -> str:
    """Return the current ETag of a path."""
    connection = http.client.HTTPConnection("127.0.0.1", context.ours)
    connection.request("GET", path, headers=dict(context.token(name)))
    response = connection.getresponse()
    response.read()
    connection.close()
    return response.headers["ETag"] or ""


def measure(context: Setting) -> Iterator[Row]:
    """Poll with eight clients, with and without ``If-None-Match``."""
    plain = context.polling(context.baseline, plain_read(context))
    path, token = verdict_path(), context.token("bench-ci")
    fresh = interleaved(
        plain, context.polling(context.ours, Request(path, headers=token)), context.rounds
    )
    yield Row(
        "verdict poll / DRF retrieve", rate(fresh.baseline), rate(fresh.ours),
        fresh.rate_ratio, at_least=2.5,
    )  # fmt: skip
    yield Row(
        "  p95 / DRF's p95", latency(fresh.baseline, 95), latency(fresh.ours, 95),
        fresh.latency_ratio(95), at_most=0.4,
    )  # fmt: skip
    conditional_headers = (*token, ("If-None-Match", etag_of(context, path, "bench-ci")))
    unchanged = Request(path, headers=conditional_headers)
    not_modified = interleaved(
        plain, context.polling(context.ours, unchanged, expect=304), context.rounds
    )
    yield Row(
        "verdict unchanged (304) / DRF retrieve", rate(not_modified.baseline), rate(not_modified.ours),
        not_modified.rate_ratio, at_least=3,
    )  # fmt: skip
    bare = context.polling(context.baseline, Request("/bare/"))
    limit = interleaved(
        bare, context.polling(context.ours, Request(path, headers=token)), context.rounds
    )
    yield Row(
        "verdict poll / bare Django view", rate(limit.baseline), rate(limit.ours), limit.rate_ratio
    )
