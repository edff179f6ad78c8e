"""Champion and challenger comparison with MLflow-style metric thresholds."""

from decimal import Decimal

import pytest

from releases.gates.checks import ComparisonCheck, MetricThreshold, NoChampionAction
from releases.gates.comparison import evaluate_comparison
from releases.gates.comparison_results import ComparisonInputs
from releases.gates.gate import Gate, GateFailureAction, GateItem
from releases.gates.measurements import MetricMeasurement, MetricMeasurementSet
from releases.states import GateVerdict

NEW = GateItem("credit", "model", "8", f"sha256:{'a' * 64}")
OLD = GateItem("credit", "model", "7", f"sha256:{'b' * 64}")


def measure(metric, value, slice="", source="metrics report", raw_value=""):  # noqa: A002 -- the domain's word
    number = None if value is None else Decimal(value)
    return MetricMeasurement(metric, slice, number, source, raw_value=raw_value)


def make_inputs(challenger, champion=None, **options):
    return ComparisonInputs(
        challenger=MetricMeasurementSet.of(challenger),
        environment="production",
        champion=None if champion is None else OLD,
        champion_measures=MetricMeasurementSet.of(champion or []),
        **options,
    )


def evaluate(threshold, inputs, **options):
    compare = ComparisonCheck((threshold,), **options)
    return evaluate_comparison(Gate("champion", compare=compare), compare, NEW, inputs)


def threshold(*, greater=True, **limits):
    numbers = {name: Decimal(value) if name != "slice" else value for name, value in limits.items()}
    return MetricThreshold("auc", greater, **numbers)


@pytest.mark.parametrize(
    ("greater", "limits", "challenger", "champion", "verdict"),
    [
        (True, {"threshold": "0.8"}, "0.8", "0.9", "pass"),
        (True, {"threshold": "0.8"}, "0.7999", "0.1", "fail"),
        (False, {"threshold": "0.2"}, "0.2", "0.1", "pass"),
        (False, {"threshold": "0.2"}, "0.2001", "0.9", "fail"),
        (True, {"min_absolute_change": "0.01"}, "0.81", "0.8", "pass"),
        (True, {"min_absolute_change": "0.01"}, "0.809", "0.8", "fail"),
        (False, {"min_absolute_change": "0.01"}, "0.19", "0.2", "pass"),
        (False, {"min_absolute_change": "0.01"}, "0.191", "0.2", "fail"),
        (True, {"min_relative_change": "0.1"}, "0.88", "0.8", "pass"),
        (True, {"min_relative_change": "0.1"}, "0.879", "0.8", "fail"),
        (False, {"min_relative_change": "0.1"}, "0.18", "0.2", "pass"),
        (False, {"min_relative_change": "0.1"}, "0.181", "0.2", "fail"),
        # Relative change uses the champion's absolute value, so it works for negative metrics.
        (True, {"min_relative_change": "0.1"}, "-0.36", "-0.4", "pass"),
        (True, {"min_relative_change": "0.1"}, "-0.44", "-0.4", "fail"),
        # If the champion is zero, any improvement passes.
        (True, {"min_relative_change": "0.1"}, "0.0001", "0", "pass"),
        (True, {"min_relative_change": "0.1"}, "0", "0", "fail"),
        # A negative minimum allows a limited regression.
        (True, {"min_absolute_change": "-0.01"}, "0.79", "0.8", "pass"),
        (True, {"min_absolute_change": "-0.01"}, "0.789", "0.8", "fail"),
        (True, {"min_absolute_change": "0"}, "0.8", "0.8", "pass"),
        (
            True,
            {"min_absolute_change": "0.01", "min_relative_change": "0.1"},
            "0.85",
            "0.8",
            "fail",
        ),
    ],
)
def test_thresholds_match_mlflow_semantics(greater, limits, challenger, champion, verdict):
    inputs = make_inputs([measure("auc", challenger)], [measure("auc", champion)])
    assert evaluate(threshold(greater=greater, **limits), inputs).outcome == verdict


def test_values_are_compared_as_decimals():
    # In floating point, 0.8 - 0.79 is greater than 0.01.
    inputs = make_inputs([measure("auc", "0.8")], [measure("auc", "0.79")])
    assert evaluate(threshold(min_absolute_change="0.01"), inputs).outcome is GateVerdict.PASS


def test_failure_shows_values_and_required_value():
    result = evaluate(
        threshold(min_absolute_change="0.01"),
        make_inputs([measure("auc", "0.802")], [measure("auc", "0.8")]),
    )
    assert result.outcome is GateVerdict.FAIL
    assert result.message == (
        "credit 8: auc is 0.802, credit 7 has 0.8; required: better by at least 0.01."
    )
    assert result.satisfied_by == "Use a version whose auc is at least 0.81."


def test_warn_gate_warns_instead_of_failing():
    compare = ComparisonCheck((threshold(threshold="0.9"),))
    gate = Gate("champion", compare=compare, on_fail=GateFailureAction.WARN)
    result = evaluate_comparison(gate, compare, NEW, make_inputs([measure("auc", "0.8")], []))
    assert result.outcome is GateVerdict.WARN


@pytest.mark.parametrize("on_fail", list(GateFailureAction))
def test_warn_gate_does_not_pass_missing_metric(on_fail):
    brier = MetricThreshold("brier", greater_is_better=False, threshold=Decimal(1))
    compare = ComparisonCheck((threshold(threshold="0.9"), brier))
    gate = Gate("champion", compare=compare, on_fail=on_fail)
    result = evaluate_comparison(gate, compare, NEW, make_inputs([measure("auc", "0.8")], []))
    assert not result.outcome.is_passing


def test_missing_metric_is_inconclusive():
    result = evaluate(threshold(threshold="0.8"), make_inputs([]))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert result.message == "credit 8: No value was reported for auc."
    assert "Upload it as evidence of kind metrics for credit 8" in result.satisfied_by


@pytest.mark.parametrize("side", ["challenger", "champion"])
def test_nan_is_inconclusive_on_either_side(side):
    nan, fine = measure("auc", None, raw_value="NaN", source="MLflow run"), measure("auc", "0.9")
    same = measure("auc", "0.9", source="MLflow run")
    challenger, champion = ([nan], [same]) if side == "challenger" else ([same], [nan])
    result = evaluate(threshold(min_absolute_change="0"), make_inputs(challenger, champion))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert "is NaN in the MLflow run" in result.message
    assert "finite number" in result.satisfied_by
    assert fine.value  # a metrics report would take precedence


def test_champion_without_metric_is_inconclusive():
    result = evaluate(threshold(min_absolute_change="0"), make_inputs([measure("auc", "0.9")], []))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert (
        result.message == "credit 8: The champion credit 7 has no auc, so nothing can be compared."
    )
    assert result.satisfied_by.startswith("Measure credit 7 on the same data")


@pytest.mark.parametrize(
    ("choice", "verdict"),
    [(NoChampionAction.BLOCK, GateVerdict.INCONCLUSIVE), (NoChampionAction.PASS, GateVerdict.PASS)],
)
def test_policy_decides_outcome_without_champion(choice, verdict):
    result = evaluate(
        threshold(min_absolute_change="0.1"),
        make_inputs([measure("auc", "0.9")]),
        no_champion=choice,
    )
    assert result.outcome is verdict
    assert "No version of credit is deployed in production yet" in result.message


def test_absolute_threshold_applies_without_champion():
    limits = threshold(threshold="0.95", min_absolute_change="0.1")
    result = evaluate(
        limits, make_inputs([measure("auc", "0.9")]), no_champion=NoChampionAction.PASS
    )
    assert result.outcome is GateVerdict.FAIL


def test_deployed_version_is_not_compared_with_itself():
    inputs = make_inputs(
        [measure("auc", "0.8")],
        [measure("auc", "0.8")],
        why_not_compared="This version is already deployed.",
    )
    result = evaluate(threshold(min_absolute_change="0.1"), inputs)
    assert result.outcome is GateVerdict.PASS
    assert "This version is already deployed." in result.message


def test_slice_pattern_covers_slices_of_both_versions():
    challenger = [measure("auc", "0.8", "age=old"), measure("auc", "0.7", "age=young")]
    champion = [measure("auc", "0.8", "age=old"), measure("auc", "0.75", "age=young")]
    rule = threshold(slice="age=*", min_absolute_change="0")
    result = evaluate(rule, make_inputs(challenger, champion))
    assert result.outcome is GateVerdict.FAIL
    assert "auc for age=young is 0.7, credit 7 has 0.75; required: not worse." in result.message
    assert "old" not in result.message

    missing = evaluate(rule, make_inputs(challenger[:1], champion))
    assert missing.outcome is GateVerdict.INCONCLUSIVE
    assert "No value was reported for auc for age=young." in missing.message

    both = evaluate(rule, make_inputs([measure("auc", "0.9")], champion))
    assert both.message == "credit 8: No value was reported for auc for age=old, age=young."
    assert both.satisfied_by == (
        "Upload a fairness report with those slices for credit 8. Or log the metrics auc__age=old, "
        "auc__age=young for this model in MLflow: evaluate its models:/m-… URI, or pass model_id."
    )

    none = evaluate(rule, make_inputs([measure("auc", "0.9")], [measure("auc", "0.8")]))
    assert none.outcome is GateVerdict.INCONCLUSIVE


def test_both_versions_are_read_from_same_source():
    challenger = [measure("auc", "0.9"), measure("auc", "0.8", source="MLflow run")]
    champion = [measure("auc", "0.85", source="MLflow run")]
    result = evaluate(threshold(min_absolute_change="0"), make_inputs(challenger, champion))
    assert result.outcome is GateVerdict.FAIL
    assert "auc is 0.8, credit 7 has 0.85" in result.message


def test_several_missed_limits_are_listed():
    compare = ComparisonCheck(
        (
            threshold(threshold="0.8"),
            MetricThreshold("brier", greater_is_better=False, threshold=Decimal("0.1")),
        )
    )
    inputs = make_inputs([measure("auc", "0.7"), measure("brier", "0.2")])
    result = evaluate_comparison(Gate("champion", compare=compare), compare, NEW, inputs)
    assert (
        result.satisfied_by
        == "Use a version that meets these limits: auc at least 0.8, brier at most 0.1."
    )


def test_advice_names_only_the_stricter_limit_of_a_metric():
    compare = ComparisonCheck((threshold(threshold="0.8", min_absolute_change="0"),))
    inputs = make_inputs([measure("auc", "0.7")], [measure("auc", "0.9")])
    result = evaluate_comparison(Gate("champion", compare=compare), compare, NEW, inputs)
    assert result.satisfied_by == "Use a version whose auc is at least 0.9."
