"""Fairness gates: the four-fifths rule, minimum group size and inconclusive results."""

from decimal import Decimal

import pytest

from releases.gates.checks import FairnessCheck, SmallSliceAction
from releases.gates.fairness import evaluate_fairness
from releases.gates.gate import Gate, GateFailureAction, GateItem
from releases.states import GateVerdict

MODEL = GateItem("credit", "model", "8", f"sha256:{'a' * 64}")


def facts(*groups, attribute="sex", metric="selection_rate"):
    return {
        "slices": [
            {
                "attribute": attribute,
                "value": value,
                "n": n,
                "metrics": {} if rate is None else {metric: rate},
            }
            for value, n, rate in groups
        ]
    }


def evaluate(report, on_fail=GateFailureAction.BLOCK, **rule):
    fairness = FairnessCheck(**rule)
    return evaluate_fairness(
        Gate("fair", fairness=fairness, on_fail=on_fail), fairness, MODEL, report
    )


@pytest.mark.parametrize(
    ("low", "high", "verdict"),
    [
        (0.4, 0.5, "pass"),
        (0.56, 0.7, "pass"),  # slightly below 0.8 in floating point
        (0.3999, 0.5, "fail"),
        (0.79999, 1.0, "fail"),
        (0.0, 0.5, "fail"),
        (0.0, 0.0, "inconclusive"),
    ],
)
def test_lowest_rate_must_be_four_fifths_of_highest(low, high, verdict):
    assert evaluate(facts(("f", 500, low), ("m", 500, high))).outcome == verdict


def test_group_of_exactly_min_n_counts():
    report = facts(("f", 30, 0.4), ("m", 30, 0.5))
    assert evaluate(report, min_n=30).outcome is GateVerdict.PASS
    assert evaluate(report, min_n=31).outcome is GateVerdict.INCONCLUSIVE


def test_failure_names_groups_and_requirement():
    result = evaluate(facts(("f", 500, 0.3), ("m", 500, 0.5)), min_n=100)
    assert result.outcome is GateVerdict.FAIL
    assert result.message == (
        "credit 8: sex: selection_rate is 0.3 for f and 0.5 for m, 60 %; required: the lowest is at least "
        "80 % of the highest."
    )
    assert result.satisfied_by.startswith("Reduce the disparity in a new model version")
    too_small = evaluate(facts(("f", 50, 0.5), ("m", 500, 0.5)), min_n=100)
    assert "every group has at least 100 cases" in too_small.satisfied_by


def test_displayed_ratio_is_not_rounded_up():
    result = evaluate(facts(("f", 500, 0.79999), ("m", 500, 1.0)))
    assert "79.9 %" in result.message


@pytest.mark.parametrize(
    ("choice", "verdict"),
    [
        (SmallSliceAction.BLOCK, GateVerdict.INCONCLUSIVE),
        (SmallSliceAction.LEAVE_OUT, GateVerdict.PASS),
    ],
)
def test_policy_decides_how_small_groups_are_handled(choice, verdict):
    report = facts(("f", 500, 0.45), ("m", 500, 0.5), ("x", 4, 0.0))
    result = evaluate(report, min_n=30, small_slices=choice)
    assert result.outcome is verdict
    assert "x (n = 4)" in result.message


def test_single_remaining_group_is_inconclusive():
    report = facts(("f", 4, 0.1), ("m", 500, 0.5))
    result = evaluate(report, min_n=30, small_slices=SmallSliceAction.LEAVE_OUT)
    assert result.outcome is GateVerdict.INCONCLUSIVE


def test_missing_attribute_is_inconclusive():
    result = evaluate(facts(("f", 500, 0.5), ("m", 500, 0.5)), attributes=("age",))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert "age" in result.message


def test_group_without_metric_is_inconclusive():
    result = evaluate(facts(("f", 500, None), ("m", 500, 0.5), ("d", 500, 0.5)))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert "no value of selection_rate was reported for f" in result.message


def test_max_difference_can_replace_ratio():
    report = facts(("f", 500, 0.70), ("m", 500, 0.78), metric="tpr")
    rule = {"metric": "tpr", "min_ratio": None}
    assert evaluate(report, max_difference=Decimal("0.1"), **rule).outcome is GateVerdict.PASS
    assert evaluate(report, max_difference=Decimal("0.05"), **rule).outcome is GateVerdict.FAIL


def test_warning_for_one_attribute_does_not_hide_inconclusive_one():
    report = facts(("f", 500, 0.1), ("m", 500, 0.5))
    report["slices"] += facts(("old", 3, 0.5), ("young", 500, 0.5), attribute="age")["slices"]
    assert (
        evaluate(report, on_fail=GateFailureAction.WARN, min_n=30).outcome
        is GateVerdict.INCONCLUSIVE
    )
