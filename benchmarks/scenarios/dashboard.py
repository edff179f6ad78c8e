"""Latency and query counts of the dashboard across all projects."""

import logging
from collections.abc import Iterator

from benchmarks.context import BenchmarkContext
from benchmarks.portfolio import measure_page
from benchmarks.report import Row

PATHS = {
    "dashboard": "/dashboard/",
    "dashboard by team": "/dashboard/?group=team",
}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Measure each URL in both databases."""
    logging.disable(logging.WARNING)
    for name, path in PATHS.items():
        yield from measure_page(context, name, path)
