"""The time to evaluate all compliance controls through the API, which never uses cached results."""

import time
from collections.abc import Iterator
from http import HTTPStatus
from statistics import median

from django.test import Client

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row

_MAX_SECONDS = 1
_SCOPES = {"all projects": "", "one project": "?project=service-7"}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Request ``audit/controls/`` for the whole history as an administrator."""
    client = Client(headers={"host": "localhost", **dict(context.token("admin"))})
    for scope, query in _SCOPES.items():
        durations = []
        for _ in range(context.rounds):
            started_at = time.perf_counter()
            response = client.get(f"/api/v1/audit/controls/{query}")
            durations.append(time.perf_counter() - started_at)
            assert response.status_code == HTTPStatus.OK, response.content
        seconds = median(durations)
        yield Row(
            f"controls of {scope} at {context.dataset.size:,} changes: seconds",
            "", f"{seconds:.2f} s", seconds, at_most=_MAX_SECONDS,
        )  # fmt: skip
