"""Prepare a comparison for display."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from operator import attrgetter
from typing import Final

from django.urls import reverse

from releases.gates.checks import FOUR_FIFTHS_RULE_RATIO, FairnessCheck, ReproducibilityCheck
from releases.gates.comparison import format_decimal
from releases.gates.fairness import FairnessDisparity, compute_disparities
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
from releases.model_review.comparison.formats import (
    format_percent,
    format_value,
    shorten_digest,
    summarize_metrics,
)
from releases.model_review.comparison.metric_rows import (
    MetricRow,
    build_metric_rows,
    describe_change,
    select_headline,
)
from releases.model_review.comparison.slice_charts import SliceChart, build_charts
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, detect_digest_algorithm

MAX_METRICS: Final = 60
MAX_VALUES: Final = 100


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
    champion_title: str = "Champion"
    """Only the deployed version is called the champion."""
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
    rows, scale = build_metric_rows(
        sorted(comparison.metrics, key=attrgetter("rank"))[:MAX_METRICS]
    )
    changed = [line for line in comparison.parameters if line.change != "unchanged"]
    champion, scores = comparison.champion, comparison.scores
    held_out = [line for line in comparison.metrics if line.is_held_out]
    headline = select_headline(scores)
    return ComparisonPanel(
        id=str(challenger.version.pk),
        challenger=str(challenger.version),
        champion=str(champion.version) if champion else "",
        champion_url=(
            reverse("releases:artifact-version", args=[champion.version.pk]) if champion else ""
        ),
        description=_describe_champion(comparison, environment),
        is_compared=champion is not None and not comparison.is_same,
        champion_title="Previous" if comparison.is_past else "Champion",
        summary=summarize_metrics(held_out or comparison.metrics),
        metrics=rows,
        headline=build_metric_rows(headline)[0],
        regressions=[describe_change(line, scores) for line in comparison.regressions],
        also_worse=[
            describe_change(line, scores)
            for line in (*scores, *comparison.slices)
            if line.change == MetricChange.WORSE and line not in headline
        ],
        scale=scale,
        on_other_data=sorted(
            (line for line in (*comparison.metrics, *comparison.slices) if line.on_other_data),
            key=attrgetter("rank"),
        ),
        slices=build_charts(comparison.slices),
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
    if comparison.is_past:
        previous = (
            serving.version if serving else f"No version of {challenger.artifact.display_name}"
        )
        origin = f" (release {serving.release}, CR-{serving.number})" if serving else ""
        return f"{previous} was deployed in {environment} before this change{origin}."
    if serving is None:
        return (
            f"No version of {challenger.artifact.display_name} is deployed in {environment} yet, so there is "
            "nothing to compare with."
        )
    since = f" since {serving.since:%Y-%m-%d}" if serving.since else ""
    if comparison.is_same and serving.version != challenger:
        return (
            f"{challenger} has the same digest as {serving.version}, which has been deployed in "
            f"{environment}{since} (CR-{serving.number})."
        )
    if comparison.is_same:
        return f"{challenger} is already deployed in {environment}{since} (CR-{serving.number})."
    return (
        f"{serving.version} has been deployed in {environment}{since} (release "
        f"{serving.release}, CR-{serving.number})."
    )


def _build_fairness_row(spread: FairnessDisparity) -> FairnessRow | None:
    """Return the four-fifths ratio of selection rates, regardless of the policy's threshold."""
    if len(spread.groups) < 2 or spread.ratio is None:  # noqa: PLR2004 -- two are needed to compare
        return None
    ratio = spread.ratio
    low, high = spread.lowest, spread.highest
    return FairnessRow(
        attribute=spread.attribute,
        description=(
            f"The selection rate is {format_value(low.value)} for {low.group} (n = {low.n:,}) and "
            f"{format_value(high.value)} for {high.group} (n = {high.n:,})."
        ),
        percent=f"{format_decimal((ratio * 1000).to_integral_value(rounding='ROUND_FLOOR') / 10)} %",
        width=format_percent(min(ratio, Decimal(1)) * 100),
        tone="good" if ratio >= FOUR_FIFTHS_RULE_RATIO else "bad",
        mark=format_percent(Decimal(80)),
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
        old=shorten_digest(line.old_digest, line.old_said_by),
        new=shorten_digest(line.new_digest, line.new_said_by),
        old_detail=_describe_digest(line.old_digest, line.old_strength, line.old_said_by),
        new_detail=_describe_digest(line.new_digest, line.new_strength, line.new_said_by),
        note=line.sentence,
    )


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
