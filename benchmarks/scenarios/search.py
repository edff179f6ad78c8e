"""Latency and query counts of search across all projects."""

import logging
from collections.abc import Iterator

from benchmarks.context import BenchmarkContext
from benchmarks.portfolio import load_components, measure_page
from benchmarks.report import Row

PATHS = {
    "search for an environment": "/search/?q=service-7+production",
    "search for a ticket": "/search/?q=OPS-4242",
    "search for a CVE": "/search/?q=CVE-2021-44228",
    "search for a package": "/search/?q=log4j",
    "search for a common word": "/search/?q=release",
}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Measure each URL in both databases."""
    logging.disable(logging.WARNING)
    load_components(context)
    for name, path in PATHS.items():
        yield from measure_page(context, name, path)
