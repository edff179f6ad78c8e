"""Champion/challenger gate: check a version's metrics against thresholds and the deployed version.

The semantics are MLflow's. A value must reach `threshold`, improve on the champion by
`min_absolute_change`, and improve by `min_relative_change` of the champion's magnitude (by any
amount, if that is zero).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from fnmatch import fnmatchcase
from typing import Final

from releases.gates import sentences
from releases.gates.asks import Compare, MetricThreshold, NoChampion
from releases.gates.gate import Gate, GateOutcome, Item
from releases.gates.measures import Key, Measure, Measures, pairs_of
from releases.outcomes import GateVerdict

#: MLflow's smallest improvement over a champion whose value is zero.
_BETTER_AT_ALL: Final = Decimal("1e-10")
_WORST_FIRST: Final = (GateVerdict.FAIL, GateVerdict.INCONCLUSIVE, GateVerdict.WARN)


@dataclass(frozen=True, slots=True)
class Sides:
    """The challenger's and the champion's metrics.

    Attributes:
        champion: the version deployed in the environment, if any.
        environment: the environment's name.
        kind: the evidence kind being compared; empty for model metrics.
        why_not_compared: why relative requirements are skipped although a champion exists.
    """

    challenger: Measures
    environment: str
    champion: Item | None = None
    champion_measures: Measures = field(default_factory=Measures)
    why_not_compared: str = ""
    kind: str = ""


@dataclass(frozen=True, slots=True)
class _Said:
    verdict: GateVerdict
    sentence: str
    remedy: str = ""


def judge_change(gate: Gate, compare: Compare, item: Item, inputs: Sides) -> GateOutcome:
    """Evaluate every threshold for the item and return the worst result."""
    results = [
        result for threshold in compare.metrics for result in _threshold(threshold, item, inputs)
    ]
    results = [
        _Said(gate.refusal, result.sentence, result.remedy)
        if result.verdict == GateVerdict.FAIL
        else result
        for result in results
    ]
    if inputs.champion is None and any(metric.needs_champion for metric in compare.metrics):
        results.append(_no_champion(compare.no_champion, item, inputs.environment))
    elif inputs.why_not_compared:
        results.append(_Said(GateVerdict.PASS, inputs.why_not_compared))
    verdict = next(
        (
            candidate
            for candidate in _WORST_FIRST
            if any(result.verdict == candidate for result in results)
        ),
        GateVerdict.PASS,
    )
    deciding = [result for result in results if result.verdict != GateVerdict.PASS] or results
    remedies = [result.remedy for result in deciding if result.remedy]
    return GateOutcome(
        verdict,
        f"{item}: {' '.join(dict.fromkeys(result.sentence for result in deciding))}",
        (gate.satisfied_by or " ".join(dict.fromkeys(remedies)))
        if verdict != GateVerdict.PASS
        else "",
    )


def _no_champion(choice: NoChampion, item: Item, environment: str) -> _Said:
    prefix = f"No version of {item.artifact} is deployed in {environment} yet"
    if choice is NoChampion.PASS:
        return _Said(
            GateVerdict.PASS,
            f"{prefix}, so there is nothing to compare with; the policy allows it.",
        )
    return _Said(
        GateVerdict.INCONCLUSIVE,
        f"{prefix}, so there is nothing to compare with.",
        'For a first deployment, set "no_champion": "pass" on the gate.',
    )


def _threshold(threshold: MetricThreshold, item: Item, inputs: Sides) -> Iterator[_Said]:
    keys = _keys(threshold, inputs)
    unmeasured = [
        slice_ for _, slice_ in keys if not inputs.challenger.get((threshold.metric, slice_))
    ]
    if unmeasured or not keys:
        yield _missing(threshold, item, unmeasured or [threshold.slice], inputs.kind)
    for key in keys:
        yield from _ask(threshold, key, item, inputs)


def _keys(threshold: MetricThreshold, inputs: Sides) -> list[Key]:
    """Return the metric's key, or the keys of all slices on either side that match the pattern."""
    if "*" not in threshold.slice and "?" not in threshold.slice:
        return [(threshold.metric, threshold.slice)]
    champion_values = inputs.champion_measures if _compares(threshold, inputs) else Measures()
    all_keys = dict.fromkeys([*inputs.challenger, *champion_values])
    return sorted(
        (metric, slice_)
        for metric, slice_ in all_keys
        if metric == threshold.metric and slice_ and fnmatchcase(slice_, threshold.slice)
    )


def _compares(threshold: MetricThreshold, inputs: Sides) -> bool:
    has_champion = inputs.champion is not None and not inputs.why_not_compared
    return threshold.needs_champion and has_champion


def _ask(threshold: MetricThreshold, key: Key, item: Item, inputs: Sides) -> Iterator[_Said]:
    champion_values = inputs.champion_measures if _compares(threshold, inputs) else Measures()
    for measurement, champion_measurement in pairs_of(inputs.challenger, champion_values, key):
        if measurement is not None:  # missing values are reported once for all slices
            yield from _ask_one(threshold, measurement, champion_measurement, item, inputs)


def _ask_one(
    threshold: MetricThreshold,
    measurement: Measure,
    champion_measurement: Measure | None,
    item: Item,
    inputs: Sides,
) -> Iterator[_Said]:
    if measurement.value is None:
        yield _no_number(measurement, item)
        return
    if threshold.threshold is not None:
        yield _bounded(
            threshold, measurement, measurement.value, threshold.threshold, "the requirement"
        )
    if _compares(threshold, inputs) and inputs.champion is not None:
        yield from _changes(
            threshold, measurement, champion_measurement, inputs.champion, inputs.kind
        )


def _changes(
    threshold: MetricThreshold,
    measurement: Measure,
    champion_measurement: Measure | None,
    champion: Item,
    kind: str,
) -> Iterator[_Said]:
    if champion_measurement is None:
        yield _Said(
            GateVerdict.INCONCLUSIVE,
            f"The champion {champion} has no {measurement.name}, so nothing can be compared.",
            sentences.upload(kind, champion)
            if kind
            else f"Measure {champion} on the same data and upload its {measurement.metric}"
            f"{' in a fairness report' if measurement.slice else ' as evidence of kind metrics'}.",
        )
        return
    if champion_measurement.value is None:
        yield _no_number(champion_measurement, champion)
        return
    if measurement.value is None:
        return
    for bound, requirement in _bounds(threshold, champion_measurement.value):
        against = f"{champion} has {plain(champion_measurement.value)}; {requirement}"
        yield _bounded(threshold, measurement, measurement.value, bound, against)


def _bounds(threshold: MetricThreshold, base: Decimal) -> Iterator[tuple[Decimal, str]]:
    sign = 1 if threshold.greater_is_better else -1
    change = threshold.min_absolute_change
    if change is not None:
        yield base + sign * change, _wanted(plain(abs(change)), change)
    fraction = threshold.min_relative_change
    if fraction is not None:
        step = abs(base) * fraction if base else (_BETTER_AT_ALL if fraction > 0 else Decimal(0))
        yield base + sign * step, _wanted(f"{plain(abs(fraction) * 100)} %", fraction)


def _wanted(amount: str, change: Decimal) -> str:
    if change > 0:
        return f"required: better by at least {amount}"
    return f"required: worse by at most {amount}" if change else "required: not worse"


def _bounded(
    threshold: MetricThreshold, measurement: Measure, value: Decimal, bound: Decimal, against: str
) -> _Said:
    operator = "at least" if threshold.greater_is_better else "at most"
    passes = value >= bound if threshold.greater_is_better else value <= bound
    rule = f"{against} is {operator} {plain(bound)}" if against == "the requirement" else against
    sentence = f"{measurement.name} is {plain(value)}, {rule}."
    if passes:
        return _Said(GateVerdict.PASS, sentence)
    remedy = f"Use a version whose {measurement.name} is {operator} {plain(bound)}."
    return _Said(GateVerdict.FAIL, sentence, remedy)


def _missing(threshold: MetricThreshold, item: Item, slices: Sequence[str], kind: str) -> _Said:
    """Report a required metric that has no value. The slice "" is the overall value."""
    metric = threshold.metric
    if kind:
        message = f"No value was reported for {metric}."
        return _Said(GateVerdict.INCONCLUSIVE, message, sentences.upload(kind, item))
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
    return _Said(
        GateVerdict.INCONCLUSIVE,
        f"No value was reported for {name}.",
        f"{upload_hint} for {item}, or log {logged} in its MLflow run before it is registered.",
    )


def _no_number(measure: Measure, item: Item) -> _Said:
    return _Said(
        GateVerdict.INCONCLUSIVE,
        f"{measure.name} of {item} is {measure.said or 'no number'} in the {measure.source}.",
        f"Measure {item} again so that {measure.name} is a finite number.",
    )


def plain(value: Decimal) -> str:
    """Format a number without exponent or trailing zeros, rounded to six decimal places."""
    rounded = round(value, 6) if abs(value) >= Decimal("0.000001") else value
    text = f"{rounded:f}"
    return text.rstrip("0").rstrip(".") if "." in text else text
