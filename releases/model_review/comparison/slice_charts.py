"""Charts of one metric across the groups of an attribute.

They are SVG without a viewBox. Positions are percentages of the width, so they fit any screen without
scaling. Every value is also shown as text.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from releases.gates.comparison import format_decimal
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.comparison import (
    MetricComparisonRow,
)
from releases.model_review.comparison.formats import (
    TONES,
    format_measure,
    format_percent,
    format_signed,
    get_change_label,
    shorten_digest,
)

MAX_GROUPS: Final = 40


@dataclass(frozen=True, kw_only=True)
class SliceRow:
    """Both versions' values for one group, and their chart positions."""

    group: str
    n: str
    champion: str
    challenger: str
    difference: str
    change_label: str
    tone: str
    champion_x: str
    challenger_x: str
    left: str
    width: str


@dataclass(frozen=True, kw_only=True)
class SliceChart:
    """A chart of one metric across the groups of one attribute."""

    id: str
    title: str
    datasets: list[str]
    low: str
    high: str
    rows: list[SliceRow]

    @property
    def has_worse(self) -> bool:
        """Whether any group got worse, in which case the page expands the chart."""
        return any(row.tone == "bad" for row in self.rows)

    @property
    def summary(self) -> str:
        """A summary, such as ``2 better, 1 worse``."""
        labels = [row.change_label for row in self.rows]
        return ", ".join(f"{labels.count(label)} {label}" for label in dict.fromkeys(labels))


def build_charts(lines: Sequence[MetricComparisonRow]) -> list[SliceChart]:
    groups: dict[tuple[str, str], list[MetricComparisonRow]] = {}
    for line in lines:
        attribute = line.slice.partition("=")[0]
        groups.setdefault((attribute, line.metric), []).append(line)
    return [
        _build_chart(f"{number}", attribute, metric, group_lines[:MAX_GROUPS])
        for number, ((attribute, metric), group_lines) in enumerate(sorted(groups.items()), 1)
    ]


def _build_chart(
    key: str, attribute: str, metric: str, lines: Sequence[MetricComparisonRow]
) -> SliceChart:
    measures = [row for line in lines for row in (line.challenger, line.champion) if row]
    values = [row.value for row in measures if row.value is not None]
    low, high = min(values, default=Decimal(0)), max(values, default=Decimal(1))
    return SliceChart(
        id=key,
        title=f"{metric} by {attribute}",
        datasets=list(dict.fromkeys(shorten_digest(row.data_label, "") for row in measures)),
        low=format_decimal(low),
        high=format_decimal(high),
        rows=[_build_slice_row(line, low, high) for line in lines],
    )


def _build_slice_row(line: MetricComparisonRow, low: Decimal, high: Decimal) -> SliceRow:
    challenger_x, champion_x = (
        _get_position(line.challenger, low, high),
        _get_position(line.champion, low, high),
    )
    has_both = challenger_x is not None and champion_x is not None
    ends = sorted([challenger_x or Decimal(0), champion_x or Decimal(0)])
    n = line.challenger.n if line.challenger else None
    return SliceRow(
        group=line.slice.partition("=")[2],
        n="" if n is None else f"{n:,}",
        champion=format_measure(line.champion),
        challenger=format_measure(line.challenger),
        difference=format_signed(line.difference),
        change_label=get_change_label(line),
        tone=TONES.get(line.change, "neutral"),
        champion_x="" if champion_x is None else format_percent(champion_x),
        challenger_x="" if challenger_x is None else format_percent(challenger_x),
        left=format_percent(ends[0]) if has_both else "",
        width=format_percent(ends[1] - ends[0]) if has_both else "",
    )


def _get_position(measure: MetricMeasurement | None, low: Decimal, high: Decimal) -> Decimal | None:
    """Return a position from 4% to 96%, which leaves room for the marker."""
    if measure is None or measure.value is None:
        return None
    span = high - low
    share = (measure.value - low) / span if span else Decimal("0.5")
    return 4 + share * 92
