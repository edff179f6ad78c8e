"""Mark slow tests and drills, and handle missing external programs."""

import os
import zlib
from itertools import cycle, islice

import pytest

IS_DRILL = "GATEHOUSE_TORTURE" in os.environ

DRILL_ONLY = [
    pytest.mark.drill,
    pytest.mark.skipif(not IS_DRILL, reason="runs in `make drills`"),
]
"""Marks for a `pytest.param` that repeats, at length, what another case checks in CI."""

SLOW_FIXTURES = {"browser", "live_server", "live_worker", "real_mlflow", "sandbox_cluster"}
"""These start a browser, a server or a worker. Tests that use them are marked `slow` automatically."""


def sample(cases, in_ci) -> list:
    """Return parameters for a matrix whose cases all run in `make drills`, and ``in_ci`` also in CI.

    A case is a value, or a tuple with one value for each argument.
    """
    return [
        pytest.param(
            *(case if isinstance(case, tuple) else [case]),
            marks=[] if case in in_ci else DRILL_ONLY,
        )
        for case in cases
    ]


def is_sampled(name: str, *, one_in: int) -> bool:
    """Return whether a test with the `drill` mark tries this case. `make drills` tries them all.

    The answer depends only on the name, so every run of CI tries the same cases.
    """
    return IS_DRILL or zlib.crc32(name.encode()) % one_in == 0


def cover(*dimensions) -> list[tuple]:
    """Return the fewest combinations in which every value of every dimension occurs."""
    longest = max(map(len, dimensions))
    return list(islice(zip(*map(cycle, dimensions), strict=True), longest))


def mark_slow_tests(items) -> None:
    for item in items:
        if SLOW_FIXTURES.intersection(item.fixturenames):
            item.add_marker(pytest.mark.slow)


def require(found: object, *, reason: str) -> None:
    """Unless ``found`` is true, fail the test in CI and skip it elsewhere."""
    if found:
        return
    if os.environ.get("CI"):
        pytest.fail(f"Missing in CI: {reason}", pytrace=False)
    pytest.skip(reason)
