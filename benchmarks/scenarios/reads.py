"""The cost of reading one change request, or a list of 50, through the API."""

from collections.abc import Iterator

from benchmarks.client import Request
from benchmarks.context import BenchmarkContext
from benchmarks.data import DEPLOYED, FIRST_NUMBER
from benchmarks.report import Row
from benchmarks.rounds import format_latency, format_rate, measure_interleaved

_PROJECT = "service-7"


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Compare full change requests, with gates, rules and approvals, against DRF's flat rows."""
    token = context.token("bench-ci")
    path = f"/api/v1/change-requests/{DEPLOYED[0]}/"
    read = measure_interleaved(
        context.polling(context.baseline, Request(path, headers=context.baseline_token)),
        context.polling(context.ours, Request(path, headers=token)),
        context.rounds,
    )
    yield Row(
        "change request read / DRF retrieve", format_rate(read.baseline), format_rate(read.ours),
        read.rate_ratio, at_least=1,
    )  # fmt: skip
    ours = Request(f"/api/v1/change-requests/?project={_PROJECT}&state=deployed", headers=token)
    number = FIRST_NUMBER - 1 + int(_PROJECT.removeprefix("service-"))
    plain = Request(
        f"/api/v1/change-requests/?project_id={number}&state=deployed",
        headers=context.baseline_token,
    )
    listing = measure_interleaved(
        context.polling(context.baseline, plain),
        context.polling(context.ours, ours),
        context.rounds,
    )
    yield Row(
        "list of 50, filtered / DRF list", format_rate(listing.baseline), format_rate(listing.ours),
        listing.rate_ratio, at_least=5,
    )  # fmt: skip
    everything = Request("/api/v1/change-requests/?state=deployed", headers=token)
    scaling = measure_interleaved(
        context.one_at_a_time(context.small, everything),
        context.one_at_a_time(context.ours, everything),
        context.rounds,
    )
    yield Row(
        "list of 50: p50 at ten times the rows", format_latency(scaling.baseline, 50),
        format_latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=1.2,
    )  # fmt: skip
