"""Champion/challenger gate: check a version's metrics against thresholds and the deployed version.

The semantics are MLflow's. A value must reach `threshold`, improve on the champion by
`min_absolute_change`, and improve by `min_relative_change` of the champion's magnitude (by any
amount, if that is zero).
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from fnmatch import fnmatchcase
from typing import Final

from models_registry.display.metric_names import is_training_metric
from releases.gates.checks import ComparisonCheck, MetricThreshold
from releases.gates.comparison_results import (
    ComparisonInputs,
    MetricResult,
    MissedBound,
    build_invalid_number_result,
    build_missing_metric_result,
    build_no_champion_result,
    build_not_compared_result,
    build_training_data_result,
)
from releases.gates.gate import Gate, GateItem, GateOutcome, MissingComparison
from releases.gates.layout import GateLayout, GateMetric
from releases.gates.measurements import (
    MetricKey,
    MetricMeasurement,
    MetricMeasurementSet,
    ReplacedFailure,
    digest_values,
    find_unmatched,
    pair_measurements,
)
from releases.states import GateVerdict

#: MLflow's smallest improvement over a champion whose value is zero.
_MIN_IMPROVEMENT: Final = Decimal("1e-10")
_WORST_FIRST: Final = (GateVerdict.FAIL, GateVerdict.INCONCLUSIVE, GateVerdict.WARN)


def evaluate_comparison(
    gate: Gate, compare: ComparisonCheck, item: GateItem, inputs: ComparisonInputs
) -> GateOutcome:
    """Evaluate every threshold for the item and return the worst result."""
    results = [
        result
        for threshold in compare.metrics
        for result in _check_threshold(threshold, item, inputs)
    ]
    if compare.allows_missing_comparison:
        results += _require_held_out_data(compare, inputs)
    results = [_apply_options(result, gate, compare) for result in results]
    has_measured = bool(results)
    if inputs.champion is None and any(metric.needs_champion for metric in compare.metrics):
        results.append(build_no_champion_result(compare.no_champion, item, inputs.environment))
    elif inputs.why_not_compared:
        results.append(MetricResult(GateVerdict.PASS, inputs.why_not_compared))
    verdict = next(
        (
            candidate
            for candidate in _WORST_FIRST
            if any(result.verdict == candidate for result in results)
        ),
        GateVerdict.PASS,
    )
    if compare.spares_deployed and inputs.why_not_compared and not verdict.is_passing:
        verdict = GateVerdict.WARN
    deciding = [result for result in results if result.verdict != GateVerdict.PASS] or results
    explanations = dict.fromkeys(result.explanation or result.message for result in deciding)
    # Approvers who accept a missing comparison must see the floor that was checked instead.
    shown = results if all(result.is_missing_comparison for result in deciding) else deciding
    return GateOutcome(
        verdict,
        f"{item}: {' '.join(dict.fromkeys(result.message for result in deciding))}",
        (gate.satisfied_by or _join_remedies(deciding)) if verdict != GateVerdict.PASS else "",
        explanation=f"{item}: {' '.join(explanations)}",
        layout=GateLayout.join(result.layout for result in shown),
        applicable=has_measured or verdict != GateVerdict.PASS,
        missing_comparison=_find_missing_comparison(results),
    )


def _require_held_out_data(
    compare: ComparisonCheck, inputs: ComparisonInputs
) -> Iterator[MetricResult]:
    """The floor may be the only check, so training data cannot meet it unless the gate names that data."""
    for threshold in compare.metrics:
        if threshold.threshold is None or threshold.dataset or is_training_metric(threshold.metric):
            continue
        for key in _find_metric_keys(threshold, inputs):
            rows = inputs.challenger.find(key)
            if rows and not any(row.is_held_out for row in rows):
                yield build_training_data_result(rows[0])


def _apply_options(result: MetricResult, gate: Gate, compare: ComparisonCheck) -> MetricResult:
    if result.verdict == GateVerdict.FAIL:
        return replace(result, verdict=gate.failure_verdict)
    if result.is_missing_comparison and compare.allows_missing_comparison:
        return replace(result, verdict=GateVerdict.WARN)
    return result


def _find_missing_comparison(results: Sequence[MetricResult]) -> MissingComparison | None:
    missing = [
        row for row in results if row.is_missing_comparison and row.verdict == GateVerdict.WARN
    ]
    if not missing:
        return None
    others = {row.verdict for row in results if row not in missing}
    message = " ".join(dict.fromkeys(row.explanation for row in missing))
    return MissingComparison(message, meets_floor=others == {GateVerdict.PASS})


def digest_compared_values(compare: ComparisonCheck, inputs: ComparisonInputs) -> list[str]:
    """Return the digests of the challenger's and of the champion's values that the gate reads."""
    pairs = [(row, other) for _, row, other in _iter_pairs(compare, inputs)]
    return [digest_values(filter(None, (pair[side] for pair in pairs))) for side in (0, 1)]


def find_replaced_failures(
    compare: ComparisonCheck, item: GateItem, inputs: ComparisonInputs
) -> Iterator[ReplacedFailure]:
    """Yield the earlier values, on either side, with which a requirement that is met now would fail."""

    def fails(
        threshold: MetricThreshold, row: MetricMeasurement, other: MetricMeasurement | None
    ) -> bool:
        results = _check_measurement(threshold, row, other, item, inputs)
        return any(result.verdict != GateVerdict.PASS for result in results)

    for threshold, row, other in _iter_pairs(compare, inputs):
        if fails(threshold, row, other):
            continue
        for value in row.earlier:
            if fails(threshold, replace(row, value=value), other):
                yield ReplacedFailure(row, value)
        for value in other.earlier if other else ():
            if other and fails(threshold, row, replace(other, value=value)):
                yield ReplacedFailure(other, value, str(inputs.champion))


def _iter_pairs(
    compare: ComparisonCheck, inputs: ComparisonInputs
) -> Iterator[tuple[MetricThreshold, MetricMeasurement, MetricMeasurement | None]]:
    for threshold in compare.metrics:
        for key in _find_metric_keys(threshold, inputs):
            for row, other in _pair(threshold, key, inputs):
                if other or threshold.threshold is not None:
                    yield threshold, row, other


def _pair(
    threshold: MetricThreshold, key: MetricKey, inputs: ComparisonInputs
) -> list[tuple[MetricMeasurement, MetricMeasurement | None]]:
    return pair_measurements(
        inputs.challenger.find(key, threshold.dataset),
        inputs.champion_measures.find(key) if _uses_champion(threshold, inputs) else (),
        has_manual_reports=inputs.has_manual_reports,
    )


def _join_remedies(results: Sequence[MetricResult]) -> str:
    """Join the remedies, with all missed bounds in one sentence."""
    bounds = _list_strictest_limits(results)
    others = dict.fromkeys(result.remedy for result in results if result.remedy)
    if len(bounds) <= 1:
        single = (f"Use a version whose {name} is {limit}." for name, limit in bounds)
        return " ".join([*single, *others])
    limits = ", ".join(f"{name} {limit}" for name, limit in bounds)
    return " ".join([f"Use a version that meets these limits: {limits}.", *others])


def _list_strictest_limits(results: Sequence[MetricResult]) -> list[tuple[str, str]]:
    """Return the name and limit of each missed bound that no other one implies."""
    strictest: dict[tuple[str, str, str], MissedBound] = {}
    for missed in (result.missed_bound for result in results if result.missed_bound):
        key = missed.name, missed.dataset, missed.operator
        if key not in strictest or missed.shortfall > strictest[key].shortfall:
            strictest[key] = missed
    limits = [
        (row.name, f"{row.operator} {format_decimal(row.bound)}") for row in strictest.values()
    ]
    return list(dict.fromkeys(limits))


def _check_threshold(
    threshold: MetricThreshold, item: GateItem, inputs: ComparisonInputs
) -> Iterator[MetricResult]:
    keys = _find_metric_keys(threshold, inputs)
    unmeasured = [key[1] for key in keys if not inputs.challenger.find(key, threshold.dataset)]
    if unmeasured or not keys:
        yield build_missing_metric_result(threshold, item, unmeasured or [threshold.slice], inputs)
    for key in keys:
        yield from _check_metric(threshold, key, item, inputs)


def _find_metric_keys(threshold: MetricThreshold, inputs: ComparisonInputs) -> list[MetricKey]:
    """Return the metric's key, or the keys of all slices on either side that match the pattern."""
    if "*" not in threshold.slice and "?" not in threshold.slice:
        return [(threshold.metric, threshold.slice)]
    champion_values = (
        inputs.champion_measures if _uses_champion(threshold, inputs) else MetricMeasurementSet()
    )
    all_keys = dict.fromkeys([*inputs.challenger, *champion_values])
    return sorted(
        (metric, slice_)
        for metric, slice_ in all_keys
        if metric == threshold.metric and slice_ and fnmatchcase(slice_, threshold.slice)
    )


def _uses_champion(threshold: MetricThreshold, inputs: ComparisonInputs) -> bool:
    has_champion = inputs.champion is not None and not inputs.why_not_compared
    return threshold.needs_champion and has_champion


def _check_metric(
    threshold: MetricThreshold, key: MetricKey, item: GateItem, inputs: ComparisonInputs
) -> Iterator[MetricResult]:
    pairs = _pair(threshold, key, inputs)  # missing values are reported once for all slices
    for row, other in pairs:
        if other or threshold.threshold is not None or len(pairs) == 1:
            for result in _check_measurement(threshold, row, other, item, inputs):
                yield replace(result, explanation=result.message.replace(row.name, row.label, 1))
    if not (pairs and _uses_champion(threshold, inputs) and inputs.champion):
        return
    # One shared dataset is enough, but training data does not stand in for the champion's holdout.
    rows, shared = [row for row, _ in pairs], [row for row, other in pairs if other]
    unmatched = find_unmatched(inputs.champion_measures.find(key, threshold.dataset), rows)
    if not shared or (unmatched and all(row.is_on_training_data for row in shared)):
        yield build_not_compared_result(rows, inputs.champion, inputs)


def _check_measurement(
    threshold: MetricThreshold,
    measurement: MetricMeasurement,
    champion_measurement: MetricMeasurement | None,
    item: GateItem,
    inputs: ComparisonInputs,
) -> Iterator[MetricResult]:
    if measurement.value is None:
        yield build_invalid_number_result(measurement, item)
        return
    if threshold.threshold is not None:
        yield _check_bound(threshold, measurement, measurement.value, threshold.threshold)
    if champion_measurement and inputs.champion:
        yield from _compare_with_champion(
            threshold, measurement, champion_measurement, inputs.champion
        )


def _compare_with_champion(
    threshold: MetricThreshold,
    measurement: MetricMeasurement,
    champion_measurement: MetricMeasurement,
    champion: GateItem,
) -> Iterator[MetricResult]:
    if champion_measurement.value is None:
        yield build_invalid_number_result(champion_measurement, champion)
        return
    if measurement.value is None:
        return
    for bound, requirement in _get_relative_bounds(threshold, champion_measurement.value):
        against = f"{champion} has {format_decimal(champion_measurement.value)}"
        yield _check_bound(
            threshold,
            measurement,
            measurement.value,
            bound,
            against=against,
            requirement=requirement,
        )


def _get_relative_bounds(
    threshold: MetricThreshold, base: Decimal
) -> Iterator[tuple[Decimal, str]]:
    sign = 1 if threshold.greater_is_better else -1
    change = threshold.min_absolute_change
    if change is not None:
        yield base + sign * change, _describe_required_change(format_decimal(abs(change)), change)
    fraction = threshold.min_relative_change
    if fraction is not None:
        step = abs(base) * fraction if base else (_MIN_IMPROVEMENT if fraction > 0 else Decimal(0))
        yield (
            base + sign * step,
            _describe_required_change(f"{format_decimal(abs(fraction) * 100)} %", fraction),
        )


def _describe_required_change(amount: str, change: Decimal) -> str:
    if change > 0:
        return f"better by at least {amount}"
    return f"worse by at most {amount}" if change else "not worse"


def _check_bound(
    threshold: MetricThreshold,
    measurement: MetricMeasurement,
    value: Decimal,
    bound: Decimal,
    *,
    against: str = "",
    requirement: str = "",
) -> MetricResult:
    operator = "at least" if threshold.greater_is_better else "at most"
    passes = value >= bound if threshold.greater_is_better else value <= bound
    limit = f"{operator} {format_decimal(bound)}"
    row = GateMetric(measurement.label, format_decimal(value), requirement or limit, against)
    rule = f"{against}; required: {requirement}" if against else f"the requirement is {limit}"
    sentence = f"{measurement.name} is {format_decimal(value)}, {rule}."
    if passes:
        return MetricResult(GateVerdict.PASS, sentence, row=row)
    missed = MissedBound(measurement.name, measurement.dataset, operator, bound, abs(bound - value))
    return MetricResult(GateVerdict.FAIL, sentence, missed_bound=missed, row=row)


def format_decimal(value: Decimal) -> str:
    """Format a number without exponent or trailing zeros, rounded to six decimal places."""
    rounded = round(value, 6) if abs(value) >= Decimal("0.000001") else value
    text = f"{rounded:f}"
    return text.rstrip("0").rstrip(".") if "." in text else text
