"""The cost of filtering a list by the user's project memberships."""

from collections.abc import Iterator

from django.http import QueryDict

from benchmarks.client import Request
from benchmarks.report import Row
from benchmarks.rounds import Measure, interleaved, latency, timed
from benchmarks.setting import Setting
from catalog.models import User
from releases.api.change_request_list import change_requests

_CALLS = 60
_SIZE = 50


def _page(username: str) -> Measure:
    """Return a function that times the query for a user's newest 50 rows, without HTTP."""
    user = User.objects.get(username=username)

    def page() -> None:
        rows = change_requests(QueryDict(), user)("b", None, _SIZE + 1)
        assert len(rows) == _SIZE + 1

    return lambda: timed(page, _CALLS)


def measure(context: Setting) -> Iterator[Row]:
    """Compare a user who has 200 memberships with an administrator who sees everything."""
    pair = interleaved(_page("admin"), _page("bench-ci"), context.rounds)
    yield Row(
        "page of 50 by 200 memberships / unfiltered", latency(pair.baseline, 50),
        latency(pair.ours, 50), pair.latency_ratio(50), at_most=1.5,
    )  # fmt: skip
    page = Request("/api/v1/change-requests/", headers=context.token("bench-ci"))
    scaling = interleaved(
        context.one_at_a_time(context.small, page),
        context.one_at_a_time(context.ours, page),
        context.rounds,
    )
    yield Row(
        "  the same over HTTP at ten times the rows", latency(scaling.baseline, 50),
        latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=1.2,
    )  # fmt: skip
