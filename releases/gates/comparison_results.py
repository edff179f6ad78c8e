"""The results of a comparison gate for values that are missing, invalid or not comparable."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Final, NamedTuple

from common.text_lists import join_first
from releases.gates import messages
from releases.gates.checks import MetricThreshold, NoChampionAction
from releases.gates.gate import GateItem
from releases.gates.layout import GateLayout, GateMetric
from releases.gates.measurements import MetricMeasurement, MetricMeasurementSet
from releases.states import GateVerdict

_MAX_DATASETS: Final = 5
_USE_HOLDOUT: Final = "Evaluate this version on holdout data."


@dataclass(frozen=True, slots=True)
class ComparisonInputs:
    """The challenger's and the champion's metrics.

    Attributes:
        champion: the version deployed in the environment, if any.
        environment: the environment's name.
        kind: the evidence kind being compared; empty for model metrics.
        champion_model_id: its logged model in MLflow, if it has one.
        has_other_inputs: whether the two models take different columns.
        why_not_compared: why relative requirements are skipped although a champion exists.
    """

    challenger: MetricMeasurementSet
    environment: str
    champion: GateItem | None = None
    champion_measures: MetricMeasurementSet = field(default_factory=MetricMeasurementSet)
    why_not_compared: str = ""
    kind: str = ""
    has_manual_reports: bool = False
    champion_model_id: str = ""
    has_other_inputs: bool = False


class MissedBound(NamedTuple):
    """A limit that a measurement misses, such as "auc", "at least" and 0.8, and by how much."""

    name: str
    dataset: str
    operator: str
    bound: Decimal
    shortfall: Decimal


@dataclass(frozen=True, slots=True)
class MetricResult:
    verdict: GateVerdict
    message: str
    remedy: str = ""
    explanation: str = ""
    """The message with the dataset. Waivers compare the message, so it stays as released."""
    missed_bound: MissedBound | None = None
    row: GateMetric | None = None
    is_missing_comparison: bool = False
    """Whether it only says that a held-out value has no counterpart of the champion's."""

    @property
    def layout(self) -> GateLayout:
        if self.row:
            return GateLayout(metrics=(self.row,))
        return GateLayout(self.explanation or self.message)


def build_no_champion_result(
    choice: NoChampionAction, item: GateItem, environment: str
) -> MetricResult:
    prefix = f"No version of {item.artifact} is deployed in {environment} yet"
    if choice is NoChampionAction.PASS:
        return MetricResult(
            GateVerdict.PASS,
            f"{prefix}, so there is nothing to compare with; the policy allows it.",
        )
    return MetricResult(
        GateVerdict.INCONCLUSIVE,
        f"{prefix}, so there is nothing to compare with.",
        'For a first deployment, set "no_champion": "pass" on the gate.',
    )


def build_not_compared_result(
    measurements: Sequence[MetricMeasurement], champion: GateItem, inputs: ComparisonInputs
) -> MetricResult:
    measurement = measurements[0]
    explanation = f"{champion} has no {measurement.name}, so nothing can be compared."
    message = f"The champion {explanation}"
    if others := inputs.champion_measures.find(measurement.key):
        own = f"{measurement.name} cannot be compared: it was measured on {_list_datasets(measurements)}"
        theirs = f"{champion} on {_list_datasets(others)}."
        message, explanation = f"{own}, and for the champion {theirs}", f"{own}, and for {theirs}"
    result = MetricResult(GateVerdict.INCONCLUSIVE, message, explanation=explanation)
    if inputs.kind:
        remedy = messages.suggest_upload(inputs.kind, champion)
        return replace(result, remedy=remedy, is_missing_comparison=True)
    held_out = [row for row in measurements if row.is_held_out]
    if not held_out:
        return replace(result, remedy=_USE_HOLDOUT)
    remedy = _suggest_measuring_champion(held_out[0], champion, inputs)
    return replace(result, remedy=remedy, is_missing_comparison=True)


def build_training_data_result(measurement: MetricMeasurement) -> MetricResult:
    message = f"{measurement.name} was measured only on training data."
    return MetricResult(GateVerdict.INCONCLUSIVE, message, _USE_HOLDOUT)


def _suggest_measuring_champion(
    measurement: MetricMeasurement, champion: GateItem, inputs: ComparisonInputs
) -> str:
    """``mlflow.models.evaluate`` passes every column to the model, which rejects those it does not know."""
    model_id, data = inputs.champion_model_id, measurement.dataset_label or "the same data"
    if measurement.slice or not model_id:
        report = "in a fairness report" if measurement.slice else "as evidence of kind metrics"
        return f"Measure {champion} on {data} and upload its {measurement.metric} {report}."
    if not measurement.dataset:
        return "Evaluate both versions on the same holdout, and pass it to MLflow as the dataset."
    if inputs.has_other_inputs:
        return (
            f"Score {champion} on the rows of {data} with its own columns, and log the result for that "
            f'dataset: mlflow.log_metric("{measurement.metric}", score, model_id="{model_id}", '
            "dataset=holdout)."
        )
    return (
        f"Evaluate {champion} on {data}, as you did this version: "
        f'mlflow.models.evaluate("models:/{model_id}", holdout, model_type=…).'
    )


def _list_datasets(measurements: Sequence[MetricMeasurement]) -> str:
    labels = sorted({row.data_label for row in measurements})
    return ", ".join(labels[:_MAX_DATASETS]) + (" and others" if labels[_MAX_DATASETS:] else "")


def build_missing_metric_result(
    threshold: MetricThreshold, item: GateItem, slices: Sequence[str], inputs: ComparisonInputs
) -> MetricResult:
    """Report a required metric that has no value. The slice "" is the overall value."""
    metric, kind = threshold.metric, inputs.kind
    if kind:
        message = f"No value was reported for {metric}."
        return MetricResult(GateVerdict.INCONCLUSIVE, message, messages.suggest_upload(kind, item))
    if slices == [""]:
        name, upload_hint, logged = (
            metric,
            "Upload it as evidence of kind metrics",
            f"the metric {metric}",
        )
    else:
        several = len(slices) > 1
        name = f"{metric} for {', '.join(slices)}"
        upload_hint = f"Upload a fairness report with {'those slices' if several else 'that slice'}"
        metrics = ", ".join(f"{metric}__{name_of_slice}" for name_of_slice in slices)
        logged = f"the metric{'s' if several else ''} {metrics}"
    name += f" on the dataset {threshold.dataset}" if threshold.dataset else ""
    if others := inputs.challenger.find((metric, slices[0])):
        name += f", only on {_list_datasets(others)}"
    message = f"No value was reported for {name}."
    similar = sorted({other for other, _ in inputs.challenger if metric in other} - {metric})
    return MetricResult(
        GateVerdict.INCONCLUSIVE,
        message,
        f"{upload_hint} for {item}. {messages.suggest_logging(logged, is_alternative=True)}",
        f"{message} Similar metrics: {join_first(similar)}." if similar and slices == [""] else "",
    )


def build_invalid_number_result(measure: MetricMeasurement, item: GateItem) -> MetricResult:
    return MetricResult(
        GateVerdict.INCONCLUSIVE,
        f"{measure.name} of {item} is {measure.raw_value or 'no number'} in the {measure.source}.",
        f"Measure {item} again so that {measure.name} is a finite number.",
    )
