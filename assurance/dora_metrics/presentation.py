"""The names, number formats and charts of the four DORA metrics."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from assurance.dora_metrics.calculation import DoraMetrics, DoraReport
from assurance.dora_metrics.forms import get_last_day
from assurance.dora_metrics.scope import ReportScope
from catalog.templatetags.ui import day, duration
from catalog.views.time_chart import ChartPoint, TimeChart

NO_DATA: Final = "No data"
_SERIES_NAMES: Final = {"count": "Deployments", "percent": "Failure rate", "seconds": "Median"}
_BUCKET_NAMES: Final = {1: "day", 7: "week"}
_MINUTE: Final = 60
_HOUR: Final = 3600
_TWO_DAYS: Final = 48 * _HOUR


def format_duration(seconds: float | None) -> str:
    """Format a duration such as ``40 s``, ``26 h 5 min`` or ``2.4 days``."""
    if seconds is None:
        return NO_DATA
    if seconds >= _TWO_DAYS:
        return f"{seconds / (24 * _HOUR):,.1f} days"
    if seconds < _HOUR:
        return duration(round(seconds))
    hours, minutes = divmod(round(seconds / _MINUTE), _MINUTE)
    return f"{hours} h {minutes} min" if minutes else f"{hours} h"


def format_percent(share: float | None) -> str:
    """Format a share as a whole percentage. A small share is not rounded to zero."""
    if share is None:
        return NO_DATA
    text = f"{share:.0%}"
    return "<1%" if share and text == "0%" else text


def format_period(period: ReportScope) -> str:
    """Format a period of whole days as its first and last date."""
    first, last = period.start.date(), get_last_day(period)
    if first == last:
        return day(first)
    return f"{day(first).removesuffix(f' {last.year}')} \N{EN DASH} {day(last)}"


def _format_frequency(per_day: float | None) -> str:
    return f"{7 * (per_day or 0):,.1f} per week"


@dataclass(frozen=True)
class Comparison:
    """The difference from the previous period, with the tone and icon of its badge."""

    label: str
    tone: str = "neutral"
    icon: str = "equal"


@dataclass(frozen=True, kw_only=True)
class Metric:
    """How one DORA metric is read and displayed.

    Attributes:
        attribute: The attribute of ``DoraMetrics``.
        unit: The unit of the chart's axis.
        selection: The deployments behind it; a key of ``outcomes.SELECTIONS``.
    """

    attribute: str
    title: str
    description: str
    unit: str
    selection: str
    format: Callable[[float | None], str]

    def get_value(self, metrics: DoraMetrics) -> float | None:
        value: float | None = getattr(metrics, self.attribute)
        return value

    def format_value(self, metrics: DoraMetrics) -> str:
        return self.format(self.get_value(metrics))

    def compare(self, current: DoraMetrics, previous: DoraMetrics) -> Comparison | None:
        """Return the difference, or None if a period has no value to compare."""
        now, before = self.get_value(current), self.get_value(previous)
        if now is None or before is None or (self.unit != "percent" and not before):
            return None
        change = round(100 * (now - before if self.unit == "percent" else now / before - 1))
        if not change:
            return Comparison("No change")
        points = " point" if abs(change) == 1 else " points"
        amount = f"{abs(change):,}{points if self.unit == 'percent' else '%'}"
        is_better = (change > 0) == (self.unit == "count")
        return Comparison(
            f"{'Up' if change > 0 else 'Down'} {amount}",
            "good" if is_better else "warn",
            "chevron-up" if change > 0 else "chevron-down",
        )

    def build_chart(
        self, scope: ReportScope, report: DoraReport, get_url: Callable[[ReportScope], str]
    ) -> TimeChart:
        """Return the trend chart. ``get_url`` returns the drill-down URL of a bucket."""
        is_count = self.unit == "count"
        points = [
            ChartPoint(
                at=bucket.start,
                value=metrics.deployments if is_count else self.get_value(metrics),
                label=format_period(bucket),
                text=self._describe_bucket(metrics),
                url=get_url(bucket),
            )
            for bucket, metrics in report.trend
        ]
        previous = report.previous["all"]
        reference = self.get_value(previous) if previous.attempts else None
        bucket_name = _BUCKET_NAMES.get(scope.bucket_days, f"{scope.bucket_days // 7} weeks")
        return TimeChart(
            title=self.title,
            style="line" if self.unit == "seconds" else "bars",
            unit=self.unit,
            points=points,
            caption=f"{_SERIES_NAMES[self.unit]} per {bucket_name}",
            reference=reference * scope.bucket_days if is_count and reference else reference,
        )

    def _describe_bucket(self, metrics: DoraMetrics) -> str:
        if self.unit == "count":
            return f"{metrics.deployments:,} deployment{'' if metrics.deployments == 1 else 's'}"
        if self.unit == "percent" and metrics.attempts:
            return f"{self.format_value(metrics)} ({metrics.failures:,} of {metrics.attempts:,})"
        return self.format_value(metrics)


METRICS: Final = (
    Metric(
        attribute="per_day",
        title="Deployment frequency",
        description="Successful deployments, excluding rollbacks.",
        unit="count",
        selection="successful",
        format=_format_frequency,
    ),
    Metric(
        attribute="lead_seconds",
        title="Lead time for changes",
        description="Median time from build to deployment.",
        unit="seconds",
        selection="successful",
        format=format_duration,
    ),
    Metric(
        attribute="failure_rate",
        title="Change failure rate",
        description="Deployments that failed, were rolled back or needed an emergency change.",
        unit="percent",
        selection="failures",
        format=format_percent,
    ),
    Metric(
        attribute="restore_seconds",
        title="Failed deployment recovery time",
        description="Time to restore: median time from a failed deployment to its rollback or fix.",
        unit="seconds",
        selection="restored",
        format=format_duration,
    ),
)
