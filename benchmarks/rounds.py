"""Measure in interleaved rounds, so that noise affects both sides, and report the medians."""

import statistics
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from benchmarks.client import Load

Measure = Callable[[], Load]


@dataclass(frozen=True)
class Pair:
    """The measurements of the baseline and of Gatehouse, one per round."""

    baseline: Sequence[Load]
    ours: Sequence[Load]

    @property
    def rate_ratio(self) -> float:
        """The median ratio of Gatehouse's rate to the baseline's."""
        pairs = zip(self.ours, self.baseline, strict=True)
        return statistics.median(ours.rate / baseline.rate for ours, baseline in pairs)

    def latency_ratio(self, percent: int) -> float:
        """Return the median ratio of Gatehouse's latency to the baseline's."""
        pairs = zip(self.ours, self.baseline, strict=True)
        return statistics.median(
            ours.percentile(percent) / baseline.percentile(percent) for ours, baseline in pairs
        )


def interleaved(baseline: Measure, ours: Measure, rounds: int) -> Pair:
    """Measure both sides alternately, after one warm-up round."""
    baseline()
    ours()
    measurements = [(baseline(), ours()) for _ in range(rounds)]
    return Pair([pair[0] for pair in measurements], [pair[1] for pair in measurements])


def rate(measurements: Sequence[Load]) -> str:
    """Format the median rate for the table."""
    return f"{statistics.median(measurement.rate for measurement in measurements):,.0f}/s"


def latency(measurements: Sequence[Load], percent: int) -> str:
    """Format the median latency for the table."""
    return (
        f"{statistics.median(measurement.percentile(percent) for measurement in measurements) * 1000:.1f} "
        "ms"
    )


def timed(function: Callable[[], object], times: int) -> Load:
    """Call a function repeatedly and return its timings."""
    measurement = Load()
    started_at = time.perf_counter()
    for _ in range(times):
        called_at = time.perf_counter()
        function()
        measurement.latencies.append(time.perf_counter() - called_at)
    measurement.seconds = time.perf_counter() - started_at
    return measurement
