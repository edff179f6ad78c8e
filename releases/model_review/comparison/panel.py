"""Prepare a comparison for display: labels, formatted numbers and chart positions.

Charts are SVG without a viewBox. Positions are percentages of the width, so they fit any screen
without scaling. Every value is also shown as text.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from operator import attrgetter
from typing import Final

from django.urls import reverse

from releases.gates.checks import FOUR_FIFTHS_RULE_RATIO, FairnessCheck, ReproducibilityCheck
from releases.gates.comparison import format_decimal
from releases.gates.fairness import FairnessDisparity, compute_disparities
from releases.gates.measurements import MetricMeasurement
from releases.gates.reproducibility import ReproducibilityCheckResult, run_reproducibility_checks
from releases.model_review.comparison.comparison import (
    MetricChange,
    MetricComparisonRow,
    ModelVersionComparison,
    ValueComparisonRow,
)
from releases.model_review.comparison.dataset_changes import (
    DatasetChange,
    summarize_dataset_changes,
)
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, detect_digest_algorithm

MAX_METRICS: Final = 60
MAX_HEADLINE_METRICS: Final = 3
MAX_HEADLINE_ROWS: Final = 4
MAX_GROUPS: Final = 40
MAX_VALUES: Final = 100
_MIN_SCALE: Final = Decimal("0.02")
"""A full-length bar represents at least 2%, so that noise does not look significant."""
_EMPTY_CELL: Final = "–"  # noqa: RUF001 -- intentional en dash
_HASH_ALGORITHMS: Final = frozenset({"sha256", "sha512", "md5", "md5-dos2unix"})
_SHORT_DIGEST_LENGTH: Final = 12
_TONES: Final = {MetricChange.BETTER: "good", MetricChange.WORSE: "bad"}
_NOT_COMPARABLE: Final = "not comparable"
_CHANGE_LABELS: Final = {
    MetricChange.BETTER: "better",
    MetricChange.WORSE: "worse",
    MetricChange.SAME: "unchanged",
    MetricChange.DIFFERENT: "different",
    MetricChange.ONLY_CHALLENGER: "only in this version",
    MetricChange.ONLY_CHAMPION: "only in the champion",
}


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
    on_other_data: bool
    champion: str
    challenger: str
    difference: str
    relative: str
    change_label: str
    tone: str
    notes: list[str]
    bar: ChartBar | None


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


@dataclass(frozen=True, kw_only=True)
class FairnessRow:
    """The disparity between the groups of one attribute."""

    attribute: str
    description: str
    percent: str
    width: str
    tone: str
    mark: str


@dataclass(frozen=True, kw_only=True)
class DiffRow:
    """One row of ``components/diff_table.html``."""

    name: str
    change: str
    old: str = ""
    new: str = ""
    kind: str = ""
    old_detail: str = ""
    new_detail: str = ""
    is_digest: bool = False
    note: str = ""


@dataclass(frozen=True, kw_only=True)
class ComparisonPanel:
    """The template context of one comparison."""

    id: str
    challenger: str
    champion: str
    champion_url: str
    description: str
    is_compared: bool
    summary: str = ""
    metrics: list[MetricRow] = field(default_factory=list)
    headline: list[MetricRow] = field(default_factory=list)
    regressions: list[str] = field(default_factory=list)
    also_worse: list[str] = field(default_factory=list)
    """The scores and slices outside of the headline that got worse."""
    scale: str = ""
    on_other_data: list[MetricComparisonRow] = field(default_factory=list)
    slices: list[SliceChart] = field(default_factory=list)
    fairness: list[FairnessRow] = field(default_factory=list)
    parameters: list[DiffRow] = field(default_factory=list)
    parameters_summary: str = ""
    data: list[DiffRow] = field(default_factory=list)
    data_title: str = ""
    data_summary: str = ""
    code: list[DiffRow] = field(default_factory=list)
    checks: list[ReproducibilityCheckResult] = field(default_factory=list)
    checks_summary: str = ""
    remarks: list[str] = field(default_factory=list)

    @property
    def metrics_by_source(self) -> list[tuple[str, list[MetricRow]]]:
        """The rows of each source and dataset, with its description."""
        groups: dict[str, list[MetricRow]] = {}
        for row in self.metrics:
            groups.setdefault(" · ".join(row.notes), []).append(row)
        return list(groups.items())


def build_comparison_panel(comparison: ModelVersionComparison, environment: str) -> ComparisonPanel:
    """Build the display data. ``environment`` is where the champion is deployed."""
    challenger = comparison.challenger
    checks = (
        run_reproducibility_checks(challenger.provenance, ReproducibilityCheck())
        if challenger.record
        else []
    )
    rows, scale = _build_metric_rows(
        sorted(comparison.metrics, key=attrgetter("rank"))[:MAX_METRICS]
    )
    changed = [line for line in comparison.parameters if line.change != "unchanged"]
    champion, scores = comparison.champion, comparison.scores
    headline = _select_headline(scores)
    return ComparisonPanel(
        id=str(challenger.version.pk),
        challenger=str(challenger.version),
        champion=str(champion.version) if champion else "",
        champion_url=(
            reverse("releases:artifact-version", args=[champion.version.pk]) if champion else ""
        ),
        description=_describe_champion(comparison, environment),
        is_compared=champion is not None and not comparison.is_same,
        summary=_summarize_metrics(comparison.metrics),
        metrics=rows,
        headline=_build_metric_rows(headline)[0],
        regressions=[_describe_change(line, scores) for line in comparison.regressions],
        also_worse=[
            _describe_change(line, scores)
            for line in (*scores, *comparison.slices)
            if line.change == MetricChange.WORSE and line not in headline
        ],
        scale=scale,
        on_other_data=sorted(
            (line for line in (*comparison.metrics, *comparison.slices) if line.on_other_data),
            key=attrgetter("rank"),
        ),
        slices=_build_charts(comparison.slices),
        fairness=[
            row
            for report in challenger.fairness
            for spread in compute_disparities(report.facts, FairnessCheck())
            if (row := _build_fairness_row(spread)) is not None
        ],
        parameters=[_build_value_row(line) for line in changed[:MAX_VALUES]] if champion else [],
        parameters_summary=_summarize_parameters(comparison.parameters, changed),
        data=[_build_data_row(line) for line in comparison.data[:MAX_VALUES]],
        data_title=_get_data_title(comparison, environment),
        data_summary=summarize_dataset_changes(comparison.data) if champion else "",
        code=[_build_value_row(line) for line in comparison.code],
        checks=checks,
        checks_summary=_summarize_checks(checks),
        remarks=[*challenger.record.remarks, *challenger.record.metric_remarks]
        if challenger.record
        else [],
    )


def _describe_champion(comparison: ModelVersionComparison, environment: str) -> str:
    serving, challenger = comparison.serving, comparison.challenger.version
    if serving is None:
        return (
            f"No version of {challenger.artifact.display_name} is deployed in {environment} yet, so there is "
            "nothing to compare with."
        )
    since = f" since {serving.since:%Y-%m-%d}" if serving.since else ""
    if comparison.is_same:
        return f"{challenger} is already deployed in {environment}{since} (CR-{serving.number})."
    return (
        f"{serving.version} has been deployed in {environment}{since} (release "
        f"{serving.release}, CR-{serving.number})."
    )


def _summarize_metrics(lines: Iterable[MetricComparisonRow]) -> str:
    labels = Counter(map(_get_change_label, lines))
    in_order = (*_CHANGE_LABELS.values(), _NOT_COMPARABLE)
    return ", ".join(f"{labels[label]} {label}" for label in in_order if labels[label])


def _get_change_label(line: MetricComparisonRow) -> str:
    return _NOT_COMPARABLE if line.on_other_data else _CHANGE_LABELS[line.change]


def _select_headline(scores: Sequence[MetricComparisonRow]) -> list[MetricComparisonRow]:
    names = list(dict.fromkeys(line.metric for line in scores))[:MAX_HEADLINE_METRICS]
    return [line for line in scores if line.is_gated or line.metric in names][:MAX_HEADLINE_ROWS]


def _describe_change(line: MetricComparisonRow, lines: Sequence[MetricComparisonRow]) -> str:
    """Return a description such as ``accuracy (0.6 against 0.912)``."""
    name = line.challenger.name if line.challenger else line.metric
    has_several = not line.slice and sum(row.metric == name for row in lines) > 1
    dataset = _name_dataset(line, lines) if has_several else ""
    change = f"{name} ({_format_measure(line.challenger)} against {_format_measure(line.champion)})"
    return f"{change} on {dataset}" if dataset else change


def _name_dataset(line: MetricComparisonRow, lines: Sequence[MetricComparisonRow]) -> str:
    """Return the dataset's name, with its digest if another one has the same name."""
    if (own := line.challenger) is None:
        return ""
    others = (row.challenger for row in lines if row.challenger)
    if any(row.dataset_name == own.dataset_name and row.dataset != own.dataset for row in others):
        return _shorten_digest(own.dataset_label, "")
    return _shorten_digest(own.dataset_name or own.dataset, "")


def _build_metric_rows(lines: Sequence[MetricComparisonRow]) -> tuple[list[MetricRow], str]:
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
        champion=_format_measure(line.champion),
        challenger=_format_measure(line.challenger),
        difference=_format_signed(line.difference),
        relative=""
        if line.relative is None
        else f"{_format_signed(round(line.relative * 100, 1))} %",
        change_label=_get_change_label(line),
        tone=_TONES.get(line.change, "neutral"),
        notes=_get_notes(line),
        bar=_build_bar(line, scale_max),
    )


def _build_bar(line: MetricComparisonRow, scale_max: Decimal) -> ChartBar | None:
    if line.gain is None:
        return None
    half = min(abs(line.gain) / scale_max, Decimal(1)) * 50
    left = Decimal(50) if line.gain >= 0 else Decimal(50) - half
    return ChartBar(
        x=_format_percent(left),
        width=_format_percent(half),
        tone=_TONES.get(line.change, "neutral"),
    )


def _get_notes(line: MetricComparisonRow) -> list[str]:
    sides = {"champion": line.champion, "challenger": line.challenger}
    sources = {side: _describe_source(measure) for side, measure in sides.items() if measure}
    notes = list(set(sources.values()))
    if len(notes) > 1:
        notes = [f"{side}: {source}" for side, source in sources.items()]
    if line.on_other_data:
        notes.append("measured on a different dataset than the champion")
    return notes


def _describe_source(measure: MetricMeasurement) -> str:
    dataset = _shorten_digest(measure.dataset_label, "")
    source = f"{measure.source} {measure.report}".strip()
    source += f" from {measure.environment}" if measure.environment else ""
    return f"{source}, dataset {dataset.removeprefix('dataset ') or 'not stated'}"


def _build_charts(lines: Sequence[MetricComparisonRow]) -> list[SliceChart]:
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
    values = [
        measure.value
        for line in lines
        for measure in (line.challenger, line.champion)
        if measure is not None and measure.value is not None
    ]
    low, high = min(values, default=Decimal(0)), max(values, default=Decimal(1))
    return SliceChart(
        id=key,
        title=f"{metric} by {attribute}",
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
        champion=_format_measure(line.champion),
        challenger=_format_measure(line.challenger),
        difference=_format_signed(line.difference),
        change_label=_get_change_label(line),
        tone=_TONES.get(line.change, "neutral"),
        champion_x="" if champion_x is None else _format_percent(champion_x),
        challenger_x="" if challenger_x is None else _format_percent(challenger_x),
        left=_format_percent(ends[0]) if has_both else "",
        width=_format_percent(ends[1] - ends[0]) if has_both else "",
    )


def _get_position(measure: MetricMeasurement | None, low: Decimal, high: Decimal) -> Decimal | None:
    """Return a position from 4% to 96%, which leaves room for the marker."""
    if measure is None or measure.value is None:
        return None
    span = high - low
    share = (measure.value - low) / span if span else Decimal("0.5")
    return 4 + share * 92


def _build_fairness_row(spread: FairnessDisparity) -> FairnessRow | None:
    """Return the four-fifths ratio of selection rates, regardless of the policy's threshold."""
    if len(spread.groups) < 2 or spread.ratio is None:  # noqa: PLR2004 -- two are needed to compare
        return None
    ratio = spread.ratio
    low, high = spread.lowest, spread.highest
    return FairnessRow(
        attribute=spread.attribute,
        description=(
            f"The selection rate is {_format_decimal(low.value)} for {low.group} (n = {low.n:,}) and "
            f"{_format_decimal(high.value)} for {high.group} (n = {high.n:,})."
        ),
        percent=f"{format_decimal((ratio * 1000).to_integral_value(rounding='ROUND_FLOOR') / 10)} %",
        width=_format_percent(min(ratio, Decimal(1)) * 100),
        tone="good" if ratio >= FOUR_FIFTHS_RULE_RATIO else "bad",
        mark=_format_percent(Decimal(80)),
    )


def _build_value_row(line: ValueComparisonRow) -> DiffRow:
    return DiffRow(name=line.name, change=line.change, old=line.old, new=line.new)


def _get_data_title(comparison: ModelVersionComparison, environment: str) -> str:
    if comparison.serving is None or comparison.is_same:
        return "Training data"
    return f"Data changes since {comparison.serving.version} (deployed in {environment})"


def _build_data_row(line: DatasetChange) -> DiffRow:
    return DiffRow(
        name=line.name,
        change=line.change,
        kind=line.context or "",
        old=_shorten_digest(line.old_digest, line.old_said_by),
        new=_shorten_digest(line.new_digest, line.new_said_by),
        old_detail=_describe_digest(line.old_digest, line.old_strength, line.old_said_by),
        new_detail=_describe_digest(line.new_digest, line.new_strength, line.new_said_by),
        note=line.sentence,
    )


def _shorten_digest(digest: str, source: str) -> str:
    """Shorten a digest for display. The report and the API contain the full value."""
    if digest.startswith("delta:"):
        table, _, version = digest.removeprefix("delta:").rpartition("@")
        return f"version {version} of table {table[:8]}…"
    if digest.partition(":")[0] in _HASH_ALGORITHMS:
        name, _, value = digest.partition(":")
        return f"{name}:{value[:_SHORT_DIGEST_LENGTH]}…"
    return digest or ("no digest" if source else "")


def _describe_digest(digest: str, strength: str, source: str) -> str:
    if not source:
        return ""
    proves = (
        DIGEST_ALGORITHMS[detect_digest_algorithm(digest, strength=strength)].guarantee
        if digest
        else ""
    )
    return ", ".join(part for part in (proves, f"reported by the {source}") if part)


def _summarize_parameters(
    parameters: Sequence[ValueComparisonRow], changed: Sequence[ValueComparisonRow]
) -> str:
    if not parameters:
        return "No parameters are recorded."
    unchanged = len(parameters) - len(changed)
    return f"{len(changed)} of {len(parameters)} changed" + (
        f", {unchanged} unchanged" if unchanged else ""
    )


def _summarize_checks(checks: Sequence[ReproducibilityCheckResult]) -> str:
    passed = sum(check.outcome.is_passing for check in checks)
    return f"{passed} of {len(checks)} checks passed"


def _format_measure(measure: MetricMeasurement | None) -> str:
    if measure is None:
        return _EMPTY_CELL
    return (
        (measure.raw_value or "not a number")
        if measure.value is None
        else _format_decimal(measure.value)
    )


def _format_decimal(value: Decimal | None) -> str:
    return _EMPTY_CELL if value is None else format_decimal(value)


def _format_signed(value: Decimal | None) -> str:
    if value is None:
        return ""
    text = format_decimal(abs(value))
    # A minus sign as wide as the plus, so that columns line up.
    return f"+{text}" if value > 0 else f"−{text}" if value < 0 else "0"  # noqa: RUF001 -- minus sign


def _format_percent(value: Decimal) -> str:
    return f"{value:.2f}%"
