"""Compute the differences between the version under review and the deployed version."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from enum import StrEnum
from typing import Any

from models_registry.display.metric_names import (
    get_metric_direction,
    is_timing,
    rank_metric,
)
from releases.gates.measurements import (
    SYNONYMS,
    MetricMeasurement,
    find_unmatched,
    pair_measurements,
)
from releases.gates.references import get_referenced_fields
from releases.gates.registry_metrics import get_fact_names
from releases.model_review.comparison.champion import ChampionModelVersion
from releases.model_review.comparison.dataset_changes import DatasetChange, compare_datasets
from releases.model_review.comparison.version_data import ModelVersionData
from releases.policy.document import Policy


class MetricChange(StrEnum):
    """How the challenger's value compares with the champion's."""

    BETTER = "better"
    WORSE = "worse"
    SAME = "same"
    DIFFERENT = "different"
    ONLY_CHALLENGER = "only_challenger"
    ONLY_CHAMPION = "only_champion"


@dataclass(frozen=True, kw_only=True)
class MetricComparisonRow:
    """Both versions' values of one metric, overall or for a slice."""

    metric: str
    slice: str
    challenger: MetricMeasurement | None
    champion: MetricMeasurement | None
    greater_is_better: bool | None
    is_gated: bool = False

    @property
    def difference(self) -> Decimal | None:
        """Challenger minus champion, if they were measured on the same data."""
        if self.challenger is None or self.champion is None or self.on_other_data:
            return None
        new_value, old_value = self.challenger.value, self.champion.value
        return None if new_value is None or old_value is None else new_value - old_value

    @property
    def relative(self) -> Decimal | None:
        """The difference relative to the champion's absolute value."""
        base = self.champion.value if self.champion else None
        return None if self.difference is None or not base else self.difference / abs(base)

    @property
    def gain(self) -> Decimal | None:
        """The relative difference, positive for an improvement. None if the direction is unknown."""
        if self.relative is None or self.greater_is_better is None:
            return None
        return self.relative if self.greater_is_better else -self.relative

    @property
    def change(self) -> MetricChange:
        if self.challenger is None:
            return MetricChange.ONLY_CHAMPION
        if self.champion is None:
            return MetricChange.ONLY_CHALLENGER
        if self.difference is None:
            return MetricChange.DIFFERENT
        if not self.difference:
            return MetricChange.SAME
        if self.greater_is_better is None:
            return MetricChange.DIFFERENT
        return (
            MetricChange.BETTER
            if (self.difference > 0) == self.greater_is_better
            else MetricChange.WORSE
        )

    @property
    def is_held_out(self) -> bool:
        """Whether neither its name nor its dataset says that it was measured on the training data."""
        measure = self.challenger or self.champion
        return measure is not None and measure.is_held_out

    @property
    def rank(self) -> tuple[int, ...]:
        """A sort key: the metrics that gates read, and then held-out scores."""
        return (
            not self.is_gated,
            is_timing(self.metric),
            self.greater_is_better is None,
            not self.is_held_out,
            self.challenger is None,
            self.difference is None,
            *rank_metric(self.metric),
        )

    @property
    def on_other_data(self) -> bool:
        """Whether the two values were not measured on the same data."""
        return bool(
            self.challenger and self.champion and not self.challenger.has_same_data(self.champion)
        )


@dataclass(frozen=True, kw_only=True)
class ValueComparisonRow:
    """Both versions' values of a parameter or code property. Missing values are empty."""

    name: str
    change: str
    old: str
    new: str


@dataclass(frozen=True, kw_only=True)
class ModelVersionComparison:
    """The differences between two versions. ``champion`` is None if nothing is deployed."""

    challenger: ModelVersionData
    champion: ModelVersionData | None
    serving: ChampionModelVersion | None
    metrics: Sequence[MetricComparisonRow]
    slices: Sequence[MetricComparisonRow]
    parameters: Sequence[ValueComparisonRow]
    data: Sequence[DatasetChange]
    code: Sequence[ValueComparisonRow]
    is_past: bool = False
    """Whether ``champion`` is the version that a started change replaced."""

    @property
    def scores(self) -> list[MetricComparisonRow]:
        """The metrics that gates read and the held-out ones, by rank. Without any, those of the training."""
        rows = [
            row
            for row in self.metrics
            if row.is_gated or (row.challenger and not is_timing(row.metric))
        ]
        rows = [row for row in rows if row.is_gated or row.greater_is_better is not None] or rows
        chosen = [row for row in rows if row.is_gated or row.is_held_out]
        return sorted(chosen or rows, key=lambda row: row.rank)

    @property
    def regressions(self) -> list[MetricComparisonRow]:
        """The scores and slices that got worse, unless the model improved overall.

        It did if its first score is better, no gated one is worse, and most of the others are not worse.
        """
        scores = [row for row in self.scores if row.difference is not None]
        scores = [row for row in scores if row.is_held_out] or scores
        worse = [row for row in scores if row.change == MetricChange.WORSE]
        better = [row for row in scores if row.change == MetricChange.BETTER]
        has_improved = (
            any(row.metric == scores[0].metric for row in better)
            and not any(row.is_gated or row.metric == scores[0].metric for row in worse)
            and len(better) >= len(worse)
        )
        slices = [row for row in self.slices if row.change == MetricChange.WORSE]
        return [] if has_improved else [*worse, *slices]

    @property
    def is_same(self) -> bool:
        """Whether the version under review is already deployed."""
        champion = self.champion
        return champion is not None and champion.version.digest == self.challenger.version.digest


def compare_versions(
    challenger: ModelVersionData,
    champion: ModelVersionData | None,
    serving: ChampionModelVersion | None,
    policy: Policy | None,
    *,
    is_past: bool = False,
) -> ModelVersionComparison:
    lines = list(_compare_metrics(challenger, champion, policy))
    return ModelVersionComparison(
        challenger=challenger,
        champion=champion,
        serving=serving,
        metrics=[line for line in lines if not line.slice],
        slices=[line for line in lines if line.slice],
        parameters=_compare_parameters(challenger, champion),
        data=compare_datasets(challenger.datasets, champion.datasets if champion else None),
        code=_compare_code(challenger, champion),
        is_past=is_past,
    )


def get_metric_directions(policy: Policy | None) -> dict[str, bool]:
    """Return whether higher is better for each metric that the policy's gates compare."""
    gates = policy.gates if policy else ()
    return {
        metric.metric: metric.greater_is_better
        for gate in gates
        if gate.compare
        for metric in gate.compare.metrics
    }


def _compare_metrics(
    challenger: ModelVersionData, champion: ModelVersionData | None, policy: Policy | None
) -> Iterator[MetricComparisonRow]:
    directions = get_metric_directions(policy)
    expressions = (
        [gate.expression for gate in policy.gates if gate.reads_model_metrics] if policy else []
    )
    gated = set(directions).union(
        *(get_referenced_fields(text, "evidence") or () for text in expressions)
    )
    champion_measures = champion.measures if champion else type(challenger.measures)()
    gated |= {SYNONYMS[name] for name in directions if name in SYNONYMS}
    own = set(challenger.measures)
    synonyms = {(SYNONYMS.get(metric), slice_) for metric, slice_ in own}
    for key in sorted(own | (set(champion_measures) - synonyms)):
        for row, other in _pair_for_display(
            challenger.measures.get(key), champion_measures.find(key)
        ):
            yield MetricComparisonRow(
                metric=key[0],
                slice=key[1],
                challenger=row,
                champion=other,
                greater_is_better=get_metric_direction(key[0], directions),
                is_gated=not gated.isdisjoint(get_fact_names(key[0])),
            )


def _pair_for_display(
    challenger: Sequence[MetricMeasurement], champion: Sequence[MetricMeasurement]
) -> Iterator[tuple[MetricMeasurement | None, MetricMeasurement | None]]:
    """Like ``pair_measurements``, but also show the champion's evaluations on other data."""
    pairs = sorted(
        pair_measurements(challenger, champion), key=lambda pair: pair[0].is_on_training_data
    )
    shared = [row for row, other in pairs if other]
    unmatched = next(
        iter(find_unmatched(champion, challenger) or (() if shared else champion)), None
    )
    if unmatched and all(other and row.is_on_training_data for row, other in pairs):
        yield next(iter(shared), None), unmatched
    for row, other in pairs:
        yield row, other or (None if shared and row.is_on_training_data else unmatched)


def _compare_parameters(
    challenger: ModelVersionData, champion: ModelVersionData | None
) -> list[ValueComparisonRow]:
    new: Mapping[str, str] = challenger.record.parameters if challenger.record else {}
    old: Mapping[str, str] = champion.record.parameters if champion and champion.record else {}
    return [_compare_value(name, old.get(name), new.get(name)) for name in sorted({**old, **new})]


def _compare_code(
    challenger: ModelVersionData, champion: ModelVersionData | None
) -> list[ValueComparisonRow]:
    new = challenger.version
    old = champion.version if champion else None
    lines = [_compare_value("Commit", old.commit if old else None, new.commit)]
    new_record = challenger.record
    old_record = champion.record if champion else None
    if new_record or old_record:
        lines.append(_compare_value("Branch", _get_branch(old_record), _get_branch(new_record)))
        lines.append(
            _compare_value("Flavors", _format_flavors(old_record), _format_flavors(new_record))
        )
    return [line for line in lines if line.old or line.new]


def _get_branch(record: Any) -> str:
    return record.git_branch if record else ""


def _format_flavors(record: Any) -> str:
    """Format the MLflow flavors with their versions, such as ``sklearn 1.9.1``."""
    if record is None:
        return ""
    flavors = []
    for name, facts in sorted(record.flavours.items()):
        version = facts.get(f"{name}_version", "") if isinstance(facts, Mapping) else ""
        flavors.append(f"{name} {version}".strip())
    return ", ".join(flavors)


def _compare_value(name: str, old: str | None, new: str | None) -> ValueComparisonRow:
    return ValueComparisonRow(
        name=name, change=_classify_change(old or None, new or None), old=old or "", new=new or ""
    )


def _classify_change(old: str | None, new: str | None) -> str:
    if old is None:
        return "added"
    if new is None:
        return "removed"
    return "unchanged" if old == new else "changed"
