"""Reports that read every project's history: the compliance controls through the API, and Insights.

Both read the stored facts of change requests, and neither caches its response.
"""

from collections.abc import Iterator

from benchmarks.client import Measurement, Request, generate_load, repeat_request
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row

_CONTROLS = "/api/v1/audit/controls/"
_REPORTS = {
    "controls of all projects": (_CONTROLS, 1),
    "controls of one project": (f"{_CONTROLS}?project=service-7", 1),
    "Insights of all projects": ("/delivery/", 0.3),
    "Insights of one project": ("/delivery/?project=service-7", 0.3),
}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Request the controls as an administrator, and Insights as a user with a role in every project."""
    for name, (path, max_seconds) in _REPORTS.items():
        is_api = path.startswith(_CONTROLS)
        request = Request(
            path, headers=context.token("admin") if is_api else context.session("sofia")
        )
        load = Measurement()
        # One request at a time and no warm-up, because each can take seconds.
        while len(load.latencies) < context.rounds:
            burst = generate_load(context.ours, repeat_request(request), seconds=0, clients=1)
            load.latencies += burst.latencies
        seconds = load.percentile(50)
        yield Row(
            f"{name} at {context.dataset.size:,} changes: seconds",
            "", f"{seconds:.2f} s", seconds, at_most=max_seconds,
        )  # fmt: skip
