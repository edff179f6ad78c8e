"""A Prometheus sample for ``/metrics``."""

from typing import NamedTuple


class MetricSample(NamedTuple):
    """One value; ``labels`` maps label names to unescaped values."""

    name: str
    meaning: str
    value: float
    labels: dict[str, str] | None = None
