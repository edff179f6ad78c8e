"""The cost of filtering a list by the user's project memberships."""

from collections.abc import Iterator

from django.http import QueryDict

from benchmarks.client import Request
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from benchmarks.rounds import Measure, format_latency, measure_interleaved, time_calls
from catalog.models import User
from releases.api.change_request_list import build_change_request_query

_CALLS = 60
_SIZE = 50


def _page(username: str) -> Measure:
    """Return a function that times the query for a user's newest 50 rows, without HTTP."""
    user = User.objects.get(username=username)

    def page() -> None:
        rows = build_change_request_query(QueryDict(), user)("b", None, _SIZE + 1)
        assert len(rows) == _SIZE + 1

    return lambda: time_calls(page, _CALLS)


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Compare a user who has 200 memberships with an administrator who sees everything."""
    pair = measure_interleaved(_page("admin"), _page("bench-ci"), context.rounds)
    yield Row(
        "page of 50 by 200 memberships / unfiltered", format_latency(pair.baseline, 50),
        format_latency(pair.ours, 50), pair.latency_ratio(50), at_most=1.5,
    )  # fmt: skip
    page = Request("/api/v1/change-requests/", headers=context.token("bench-ci"))
    scaling = measure_interleaved(
        context.one_at_a_time(context.small, page),
        context.one_at_a_time(context.ours, page),
        context.rounds,
    )
    yield Row(
        "  the same over HTTP at ten times the rows", format_latency(scaling.baseline, 50),
        format_latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=1.2,
    )  # fmt: skip
