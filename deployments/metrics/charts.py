"""Build the charts of metric time series."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from catalog.templatetags.ui import moment
from catalog.views.time_chart import ChartPoint, TimeChart
from deployments.metrics.series import DeployedPeriod, MetricPoint, MetricSeries

MAX_CHARTS: Final = 12
"""The number of charts per page. The metrics that vary most come first."""


@dataclass(frozen=True)
class MetricChart:
    """The chart of one metric, with its latest value and its range."""

    newest: str
    span: str
    plot: TimeChart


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
    points = [
        ChartPoint(
            at=point.at,
            value=point.value,
            label=moment(point.at),
            text=f"{point.value:g} (version {point.version})",
        )
        for point in series.points
    ]
    return MetricChart(
        newest=_format_latest(series.points[-1], periods[-1]),
        span=f"{low:g} to {high:g}" if high > low else "",
        plot=TimeChart(
            title=series.name,
            style="steps",
            unit="number",
            points=points,
            caption="Reported value",
            markers=[(period.at, period.version) for period in periods],
            until=now,
        ),
    )


def _format_latest(point: MetricPoint, period: DeployedPeriod) -> str:
    """Format the last value, naming its version if another one has been deployed since."""
    is_now = point.version == period.version
    return f"{point.value:g} now" if is_now else f"last value {point.value:g}, from {point.version}"
