"""The rows of a comparison's metrics table, and its headline scores."""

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

MAX_HEADLINE_METRICS: Final = 3
MAX_HEADLINE_ROWS: Final = 4
_MIN_SCALE: Final = Decimal("0.02")
"""A full-length bar represents at least 2%, so that noise does not look significant."""


@dataclass(frozen=True, kw_only=True)
class ChartBar:
    """A bar that extends from the center, to the right for improvements. Values are percentages."""

    x: str
    width: str
    tone: str


@dataclass(frozen=True, kw_only=True)
class MetricRow:
    """A row of the metrics table."""

    name: str
    dataset: str
    champion_dataset: str
    on_other_data: bool
    champion: str
    challenger: str
    difference: str
    relative: str
    change_label: str
    tone: str
    notes: list[str]
    bar: ChartBar | None


def select_headline(scores: Sequence[MetricComparisonRow]) -> list[MetricComparisonRow]:
    names = list(dict.fromkeys(line.metric for line in scores))[:MAX_HEADLINE_METRICS]
    return [line for line in scores if line.is_gated or line.metric in names][:MAX_HEADLINE_ROWS]


def describe_change(line: MetricComparisonRow, lines: Sequence[MetricComparisonRow]) -> str:
    """Return a description such as ``accuracy (0.6 against 0.912)``."""
    name = line.challenger.name if line.challenger else line.metric
    dataset = _name_dataset(line, lines) if line.challenger and line.challenger.dataset else ""
    change = f"{name} ({format_measure(line.challenger)} against {format_measure(line.champion)})"
    return f"{change} on {dataset}" if dataset else change


def _name_dataset(line: MetricComparisonRow, lines: Sequence[MetricComparisonRow]) -> str:
    """Return the dataset's name, with its digest if another one has the same name."""
    if (own := line.challenger or line.champion) is None:
        return ""
    if line.on_other_data or not own.dataset:
        return shorten_digest(own.data_label, "")
    others = (row.challenger for row in lines if row.challenger)
    if any(row.dataset_name == own.dataset_name and row.dataset != own.dataset for row in others):
        return shorten_digest(own.dataset_label, "")
    return shorten_digest(own.dataset_name or own.dataset, "")


def build_metric_rows(lines: Sequence[MetricComparisonRow]) -> tuple[list[MetricRow], str]:
    gains = [abs(line.gain) for line in lines if line.gain is not None]
    scale_max = max([_MIN_SCALE, *gains])
    return [
        _build_metric_row(line, scale_max, _name_dataset(line, lines)) for line in lines
    ], f"{format_decimal(round(scale_max * 100, 1))} %"


def _build_metric_row(line: MetricComparisonRow, scale_max: Decimal, dataset: str) -> MetricRow:
    return MetricRow(
        name=line.metric,
        on_other_data=line.on_other_data,
        dataset=dataset,
        champion_dataset=shorten_digest(line.champion.data_label, "")
        if line.champion and line.on_other_data
        else "",
        champion=format_measure(line.champion),
        challenger=format_measure(line.challenger),
        difference=format_signed(line.difference),
        relative=f"{format_signed(round(line.relative * 100, 1))} %" if line.relative else "",
        change_label=get_change_label(line),
        tone=TONES.get(line.change, "neutral"),
        notes=_get_notes(line),
        bar=_build_bar(line, scale_max),
    )


def _build_bar(line: MetricComparisonRow, scale_max: Decimal) -> ChartBar | None:
    if line.gain is None:
        return None
    half = min(abs(line.gain) / scale_max, Decimal(1)) * 50
    left = Decimal(50) if line.gain >= 0 else Decimal(50) - half
    return ChartBar(
        x=format_percent(left),
        width=format_percent(half),
        tone=TONES.get(line.change, "neutral"),
    )


def _get_notes(line: MetricComparisonRow) -> list[str]:
    sides = {"other version": line.champion, "this version": line.challenger}
    sources = {side: _describe_source(measure) for side, measure in sides.items() if measure}
    notes = list(set(sources.values()))
    if len(notes) > 1:
        notes = [f"{side}: {source}" for side, source in sources.items()]
    if line.on_other_data:
        notes.append("measured on different datasets")
    return notes


def _describe_source(measure: MetricMeasurement) -> str:
    dataset = shorten_digest(measure.dataset_label, "")
    source = f"{measure.source} {measure.report}".strip()
    source += f" from {measure.environment}" if measure.environment else ""
    return f"{source}, dataset {dataset.removeprefix('dataset ') or 'not stated'}"
