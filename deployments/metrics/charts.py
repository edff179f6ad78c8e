"""Lay out metric time series as SVG line charts."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import groupby
from typing import Final

from deployments.metrics.series import DeployedPeriod, MetricPoint, MetricSeries

CHART_WIDTH: Final = 1000
CHART_HEIGHT: Final = 120
_PADDING: Final = 8
MAX_CHARTS: Final = 12
"""The number of charts per page. The metrics that vary most come first."""


@dataclass(frozen=True)
class DeploymentMarker:
    """The position of a deployment on the time axis."""

    x: float
    arrival: DeployedPeriod


@dataclass(frozen=True)
class MetricChart:
    """The chart of one metric."""

    name: str
    newest: str
    span: str
    lines: Sequence[str]
    """The ``points`` of one polyline per version."""
    dots: Sequence[tuple[float, float]]
    marks: Sequence[DeploymentMarker]


def build_charts(
    all_series: Sequence[MetricSeries], periods: Sequence[DeployedPeriod], now: datetime
) -> list[MetricChart]:
    """Return the charts, ordered by each metric's relative variation."""
    ranked = sorted(
        all_series, key=lambda series: (-_relative_variation(series.points), series.name)
    )
    return [_chart(series, periods, now) for series in ranked[:MAX_CHARTS]]


def _relative_variation(points: Sequence[MetricPoint]) -> float:
    values = [point.value for point in points]
    largest = max(abs(value) for value in values) or 1.0
    return (max(values) - min(values)) / largest


def _chart(series: MetricSeries, periods: Sequence[DeployedPeriod], now: datetime) -> MetricChart:
    values = [point.value for point in series.points]
    low, high = min(values), max(values)
    begin = periods[0].at
    seconds = (now - begin).total_seconds() or 1.0

    def x(at: datetime) -> float:
        return round(
            _PADDING + (at - begin).total_seconds() / seconds * (CHART_WIDTH - 2 * _PADDING), 1
        )

    def y(value: float) -> float:
        part = (value - low) / (high - low) if high > low else 0.5
        return round(CHART_HEIGHT - _PADDING - part * (CHART_HEIGHT - 2 * _PADDING), 1)

    lines = []
    for version, version_points in groupby(series.points, key=lambda point: point.version):
        points = [(point.at, point.value) for point in version_points]
        # Extend the last value to the end of the version's period.
        points.append((_period_end(version, points[-1][0], periods) or now, points[-1][1]))
        lines.append(" ".join(f"{x(at)},{y(value)}" for at, value in points))
    span = f"{low:g} to {high:g}" if high > low else ""
    return MetricChart(
        name=series.name,
        newest=_format_latest(series.points[-1], periods[-1]),
        span=span,
        lines=lines,
        dots=[(x(point.at), y(point.value)) for point in series.points],
        marks=[DeploymentMarker(x(period.at), period) for period in periods],
    )


def _format_latest(point: MetricPoint, period: DeployedPeriod) -> str:
    """Format the last value, naming its version if another one has been deployed since."""
    is_now = point.version == period.version
    return f"{point.value:g} now" if is_now else f"last value {point.value:g}, from {point.version}"


def _period_end(version: str, at: datetime, periods: Sequence[DeployedPeriod]) -> datetime | None:
    """Return the end of the version's period that includes the given time."""
    matching = [period for period in periods if period.version == version and period.at <= at]
    return matching[-1].until if matching else None
