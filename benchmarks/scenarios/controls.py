"""The time to evaluate all compliance controls through the API, which never uses cached results."""

from collections.abc import Iterator

from benchmarks.client import Measurement, Request, generate_load, repeat_request
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row

_MAX_SECONDS = 1
_SCOPES = {"all projects": "", "one project": "?project=service-7"}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Request ``audit/controls/`` for the whole history as an administrator."""
    for scope, query in _SCOPES.items():
        request = Request(f"/api/v1/audit/controls/{query}", headers=context.token("admin"))
        load = Measurement()
        # One request at a time and no warm-up, because each can take seconds.
        while len(load.latencies) < context.rounds:
            burst = generate_load(context.ours, repeat_request(request), seconds=0, clients=1)
            load.latencies += burst.latencies
        seconds = load.percentile(50)
        yield Row(
            f"controls of {scope} at {context.dataset.size:,} changes: seconds",
            "", f"{seconds:.2f} s", seconds, at_most=_MAX_SECONDS,
        )  # fmt: skip
