"""What a load test comes down to, whichever tool ran it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

TIMES = ("mean_ms", "median_ms", "p90_ms", "p95_ms", "p99_ms", "max_ms")


@dataclass(frozen=True, slots=True)
class Numbers:
    """Of all requests, or of one address.

    Attributes:
        failed: None where the report does not count failures.
        times: only those that the tool wrote; percentiles cannot be made of percentiles.
    """

    requests: int
    failed: int | None
    times: Mapping[str, float] = field(default_factory=dict)
    per_second: float | None = None


@dataclass(slots=True)
class Load:
    """One run."""

    tool: str
    total: Numbers
    endpoints: Mapping[str, Numbers] = field(default_factory=dict)
    seconds: float | None = None
    checks: tuple[int, int] | None = None
    """Passed and failed."""
    thresholds: tuple[int, int] | None = None
    """Held and crossed; None where the report has none."""
    holds_secrets: bool = False
