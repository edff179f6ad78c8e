"""Measure in interleaved rounds, so that noise affects both sides, and report the medians."""

import statistics
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from benchmarks.client import Measurement

Measure = Callable[[], Measurement]


@dataclass(frozen=True)
class Comparison:
    """The measurements of the baseline and of Gatehouse, one per round."""

    baseline: Sequence[Measurement]
    ours: Sequence[Measurement]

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


def measure_interleaved(baseline: Measure, ours: Measure, rounds: int) -> Comparison:
    """Measure both sides alternately, after one warm-up round."""
    baseline()
    ours()
    measurements = [(baseline(), ours()) for _ in range(rounds)]
    return Comparison([pair[0] for pair in measurements], [pair[1] for pair in measurements])


def format_rate(measurements: Sequence[Measurement]) -> str:
    """Format the median rate for the table."""
    return f"{statistics.median(measurement.rate for measurement in measurements):,.0f}/s"


def format_latency(measurements: Sequence[Measurement], percent: int) -> str:
    """Format the median latency for the table."""
    return (
        f"{statistics.median(measurement.percentile(percent) for measurement in measurements) * 1000:.1f} "
        "ms"
    )


def time_calls(function: Callable[[], object], times: int) -> Measurement:
    """Call a function repeatedly and return its timings."""
    measurement = Measurement()
    started_at = time.perf_counter()
    for _ in range(times):
        called_at = time.perf_counter()
        function()
        measurement.latencies.append(time.perf_counter() - called_at)
    measurement.seconds = time.perf_counter() - started_at
    return measurement
