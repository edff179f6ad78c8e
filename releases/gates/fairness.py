"""Fairness gate: the four-fifths rule and related limits, applied to a fairness report."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, NamedTuple

from common.canonical import Json
from releases.gates.checks import FairnessCheck, SmallSliceAction
from releases.gates.comparison import format_decimal
from releases.gates.gate import Gate, GateItem, GateOutcome
from releases.gates.layout import GateLayout, GateMetric
from releases.gates.measurements import float_to_decimal
from releases.states import GateVerdict


@dataclass(frozen=True, slots=True)
class GroupRate:
    """One group of an attribute. ``value`` is None if the metric is undefined for the group."""

    group: str
    n: int
    value: Decimal | None


@dataclass(frozen=True, slots=True)
class FairnessDisparity:
    """The disparity between the sufficiently large groups of one attribute."""

    attribute: str
    groups: tuple[GroupRate, ...]
    small: tuple[GroupRate, ...]
    undefined: tuple[GroupRate, ...]

    @property
    def lowest(self) -> GroupRate:
        return min(self.groups, key=_value)

    @property
    def highest(self) -> GroupRate:
        return max(self.groups, key=_value)

    @property
    def difference(self) -> Decimal:
        return _value(self.highest) - _value(self.lowest)

    @property
    def ratio(self) -> Decimal | None:
        """The lowest value divided by the highest; None if the highest is zero."""
        top = _value(self.highest)
        return _value(self.lowest) / top if top > 0 else None


class _Result(NamedTuple):
    verdict: GateVerdict
    message: str
    layout: GateLayout | None = None


def compute_disparities(facts: Mapping[str, Json], rule: FairnessCheck) -> list[FairnessDisparity]:
    """Return the disparity in the rule's metric for each attribute, in report order."""
    slices: Any = facts.get("slices", [])
    names = rule.attributes or tuple(dict.fromkeys(entry["attribute"] for entry in slices))
    return [_compute_disparity(name, slices, rule) for name in names]


def evaluate_fairness(
    gate: Gate, rule: FairnessCheck, item: GateItem, facts: Mapping[str, Json]
) -> GateOutcome:
    """Check the rule for every attribute and return the worst result."""
    results = [
        result
        for disparity in compute_disparities(facts, rule)
        for result in _check_disparity(disparity, rule)
    ]
    if not results:
        results = [_Result(GateVerdict.INCONCLUSIVE, "The fairness report has no slices.")]
    failures = [row for row in results if row.verdict == GateVerdict.FAIL]
    inconclusive = [row for row in results if row.verdict == GateVerdict.INCONCLUSIVE]
    deciding = [*failures, *inconclusive] or results
    message = f"{item}: {' '.join(row.message for row in deciding)}"
    layout = GateLayout.join(row.layout or GateLayout(row.message) for row in deciding)
    if not failures and not inconclusive:
        return GateOutcome(GateVerdict.PASS, message, layout=layout)
    verdict = gate.failure_verdict if failures else GateVerdict.INCONCLUSIVE
    if failures and inconclusive and verdict == GateVerdict.WARN:
        # A warning about one group must not pass another group that is inconclusive.
        verdict = GateVerdict.INCONCLUSIVE
    return GateOutcome(
        verdict,
        message,
        gate.satisfied_by or _describe_remedy(rule, item, is_unfair=bool(failures)),
        layout=layout,
    )


def describe_fairness_rule(rule: FairnessCheck) -> str:
    """Describe the rule's limits as a clause."""
    parts = []
    if rule.min_ratio is not None:
        parts.append(
            f"the lowest is at least {format_decimal(rule.min_ratio * 100)} % of the highest"
        )
    if rule.max_difference is not None:
        parts.append(f"they differ by at most {format_decimal(rule.max_difference)}")
    return " and ".join(parts)


def _compute_disparity(
    attribute: str, slices: Sequence[Mapping[str, Any]], rule: FairnessCheck
) -> FairnessDisparity:
    groups: list[GroupRate] = []
    small: list[GroupRate] = []
    undefined: list[GroupRate] = []
    for entry in slices:
        if entry["attribute"] != attribute:
            continue
        number = entry["metrics"].get(rule.metric)
        rate = GroupRate(
            entry["value"], entry["n"], None if number is None else float_to_decimal(number)
        )
        if rate.n < rule.min_n:
            small.append(rate)
        else:
            (undefined if rate.value is None else groups).append(rate)
    return FairnessDisparity(attribute, tuple(groups), tuple(small), tuple(undefined))


def _check_disparity(disparity: FairnessDisparity, rule: FairnessCheck) -> Iterator[_Result]:
    name = disparity.attribute
    if disparity.small and rule.small_slices is SmallSliceAction.BLOCK:
        small_groups = _format_groups(disparity.small)
        yield _Result(
            GateVerdict.INCONCLUSIVE,
            f"{name}: too few cases for {small_groups}; each group needs at least {rule.min_n}.",
        )
    if disparity.undefined:
        groups = ", ".join(entry.group for entry in disparity.undefined)
        yield _Result(
            GateVerdict.INCONCLUSIVE,
            f"{name}: no value of {rule.metric} was reported for {groups}.",
        )
    if len(disparity.groups) < 2:  # noqa: PLR2004 -- one group has nothing to be compared with
        yield _Result(
            GateVerdict.INCONCLUSIVE,
            f"{name}: fewer than two groups have {rule.metric} and at least {rule.min_n} cases.",
        )
        return
    yield _compare(disparity, rule)


def _compare(disparity: FairnessDisparity, rule: FairnessCheck) -> _Result:
    low, high, ratio = disparity.lowest, disparity.highest, disparity.ratio
    name = f"{disparity.attribute}: {rule.metric}"
    rates = (
        f"{format_decimal(_value(low))} for {low.group} and "
        f"{format_decimal(_value(high))} for {high.group}"
    )
    values = f"{name} is {rates}"
    if ratio is None and rule.min_ratio is not None:
        return _Result(
            GateVerdict.INCONCLUSIVE,
            f"{values}; the ratio is undefined because the highest value is zero.",
        )
    too_low = rule.min_ratio is not None and ratio is not None and ratio < rule.min_ratio
    too_far = rule.max_difference is not None and disparity.difference > rule.max_difference
    verdict = GateVerdict.FAIL if too_low or too_far else GateVerdict.PASS
    left_out = (
        f" Ignored as too small: {_format_groups(disparity.small)}." if disparity.small else ""
    )
    required = describe_fairness_rule(rule)
    if ratio is None:
        return _Result(verdict, f"{values}; required: {required}.{left_out}")
    share = f"{format_decimal(_floor(ratio * 100))} %"
    layout = GateLayout(left_out.strip(), (GateMetric(name, share, required, rates),))
    return _Result(verdict, f"{values}, {share}; required: {required}.{left_out}", layout)


def _format_groups(groups: Sequence[GroupRate]) -> str:
    return ", ".join(f"{group.group} (n = {group.n})" for group in groups)


def _describe_remedy(rule: FairnessCheck, item: GateItem, *, is_unfair: bool) -> str:
    if is_unfair:
        return "Reduce the disparity in a new model version, or request a waiver."
    scope = f" for {', '.join(rule.attributes)}" if rule.attributes else ""
    return (
        f"Upload a fairness report for {item} in which every group{scope} has at least "
        f"{rule.min_n} cases and a value of {rule.metric}."
    )


def _value(rate: GroupRate) -> Decimal:
    if rate.value is None:
        raise ValueError("Only measured groups are compared.")
    return rate.value


def _floor(percent: Decimal) -> Decimal:
    """Round down to one decimal place, so that 79.96 % is not shown as 80 %."""
    return (percent * 10).to_integral_value(rounding="ROUND_FLOOR") / 10
