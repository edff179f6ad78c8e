"""Tool-independent representation of a load test result."""

from collections.abc import Mapping
from dataclasses import dataclass, field

LATENCY_FACTS = ("mean_ms", "median_ms", "p90_ms", "p95_ms", "p99_ms", "max_ms")


@dataclass(frozen=True, slots=True)
class RequestStats:
    """Statistics for all requests or for one endpoint.

    Attributes:
        failed: None if the report does not count failures.
        times: only the response times that the tool reported; percentiles cannot be derived from
            other percentiles.
    """

    requests: int
    failed: int | None
    times: Mapping[str, float] = field(default_factory=dict)
    per_second: float | None = None


@dataclass(slots=True)
class LoadTestResult:
    """The result of one load test run."""

    tool: str
    total: RequestStats
    endpoints: Mapping[str, RequestStats] = field(default_factory=dict)
    seconds: float | None = None
    checks: tuple[int, int] | None = None
    """Numbers of passed and failed checks."""
    thresholds: tuple[int, int] | None = None
    """Numbers of passed and failed thresholds; None if the report has none."""
    holds_secrets: bool = False
