"""Gate verdicts and their messages."""

from datetime import UTC, datetime, timedelta

import pytest

from releases.gates import (
    Gate,
    GateContext,
    GateFailureAction,
    GateItem,
    GateOutcome,
    GateReport,
    evaluate_gate,
)
from releases.states import GateVerdict
from report_formats.outcomes import EvidenceOutcome

NOW = datetime(2026, 3, 1, 12, 0, tzinfo=UTC)
API = GateItem("payments-api", "image", "1.4.2", f"sha256:{'a' * 64}", {"team": "payments"})
STAGING = GateContext("payments", "2026.3.1", "staging", "staging")
COVERAGE = Gate("coverage", "evidence.coverage >= 80.0", evidence="metrics")


def report(facts, outcome=EvidenceOutcome.PASS, kind="metrics", **options):
    return GateReport(kind, outcome, facts, added_at=NOW - timedelta(hours=1), **options)


def evaluate(expression, facts, **options):
    gate = Gate("gate", expression, evidence="metrics", **options)
    return evaluate_gate(gate, API, report(facts), STAGING, NOW)


def test_passing_gate_quotes_values_and_rule():
    outcome = evaluate_gate(COVERAGE, API, report({"coverage": 91.2}), STAGING, NOW)
    assert outcome == GateOutcome(
        GateVerdict.PASS,
        "payments-api 1.4.2: coverage is 91.2, the rule is evidence.coverage >= 80.0.",
    )


def test_failing_gate_quotes_values_and_rule():
    outcome = evaluate_gate(COVERAGE, API, report({"coverage": 71.2}), STAGING, NOW)
    assert outcome.outcome is GateVerdict.FAIL
    assert outcome.message == (
        "payments-api 1.4.2: coverage is 71.2, the rule is evidence.coverage >= 80.0."
    )
    assert outcome.satisfied_by == (
        "Fix the cause and run the pipeline again, or upload a new metrics report for payments-api 1.4.2."
    )


def test_policy_can_override_satisfied_by():
    outcome = evaluate("evidence.coverage >= 80", {"coverage": 1}, satisfied_by="Write more tests.")
    assert outcome.satisfied_by == "Write more tests."


@pytest.mark.parametrize("coverage", [80, 80.0, 81, 80.5])
@pytest.mark.parametrize(
    "rule", ["evidence.coverage >= 80", "evidence.coverage >= 80.0", "evidence.coverage + 1 >= 81"]
)
def test_integers_and_floats_are_comparable(coverage, rule):
    assert evaluate(rule, {"coverage": coverage}).outcome is GateVerdict.PASS


def test_dividing_counts_gives_a_fraction():
    rule = "evidence.failed / evidence.tests < 0.05"
    assert evaluate(rule, {"failed": 50, "tests": 100}).outcome is GateVerdict.FAIL
    assert evaluate(rule, {"failed": 1, "tests": 100}).outcome is GateVerdict.PASS


@pytest.mark.parametrize(
    "rule",
    [
        "evidence.failed / evidence.tests < 0.05",
        "!(evidence.failed / evidence.tests > 0.05)",
        "evidence.failed / (evidence.tests - 0) < 5",
        "1.0 / evidence.tests > 5.0",
        "evidence.failed % evidence.tests == 0",
        "evidence.failed / -evidence.tests <= 0.0",
    ],
)
def test_dividing_by_zero_is_an_error(rule):
    outcome = evaluate(rule, {"failed": 0, "tests": 0})
    assert outcome.outcome is GateVerdict.ERROR
    assert "divides by zero" in outcome.message
    assert "tests is 0" in outcome.message


def test_only_failing_conjuncts_are_quoted():
    rule = "evidence.failed == 0 && evidence.tests > 100 && evidence.errors == 0"
    outcome = evaluate(rule, {"failed": 2, "tests": 400, "errors": 1})
    assert outcome.message == (
        "payments-api 1.4.2: failed is 2, the rule is evidence.failed == 0;"
        " errors is 1, the rule is evidence.errors == 0."
    )


def test_erroring_conjunct_is_not_quoted_when_another_fails():
    outcome = evaluate("evidence.absent > 1 && evidence.list[0] > 5", {"list": [1]})
    assert outcome.outcome is GateVerdict.FAIL
    assert outcome.message == (
        "payments-api 1.4.2: list[0] is 1, the rule is evidence.list[0] > 5."
    )


def test_disjunction_is_quoted_whole():
    outcome = evaluate("evidence.a > 1 || evidence.b > 1 && true", {"a": 0, "b": 0})
    assert outcome.message == (
        "payments-api 1.4.2: a is 0 and b is 0,"
        " the rule is evidence.a > 1 || evidence.b > 1 && true."
    )


def test_missing_evidence_is_inconclusive_and_says_what_to_upload():
    gate = Gate("tests", "evidence.failed == 0", evidence="junit")
    outcome = evaluate_gate(gate, API, None, STAGING, NOW)
    assert outcome == GateOutcome(
        GateVerdict.INCONCLUSIVE,
        "No JUnit report for payments-api 1.4.2.",
        "Upload a JUnit report for payments-api 1.4.2 as evidence of kind junit.",
    )


def test_expired_evidence_is_inconclusive():
    gate_report = report({"coverage": 99}, valid_until=NOW)
    outcome = evaluate_gate(COVERAGE, API, gate_report, STAGING, NOW)
    assert outcome.outcome is GateVerdict.INCONCLUSIVE
    assert "expired on 2026-03-01 12:00 UTC" in outcome.message
    valid = report({"coverage": 99}, valid_until=NOW + timedelta(seconds=1))
    assert evaluate_gate(COVERAGE, API, valid, STAGING, NOW).outcome is GateVerdict.PASS


def test_evidence_older_than_the_gate_accepts_is_inconclusive():
    gate_report = report({"coverage": 99})
    for hours, verdict in ((1, GateVerdict.INCONCLUSIVE), (2, GateVerdict.PASS)):
        gate = Gate("c", "evidence.coverage >= 80", evidence="metrics", max_age_hours=hours)
        outcome = evaluate_gate(gate, API, gate_report, STAGING, NOW)
        assert outcome.outcome is verdict
        assert ("older than the 1 hour this gate accepts" in outcome.message) is (hours == 1)


@pytest.mark.parametrize(
    ("outcome", "verdict"),
    [
        (EvidenceOutcome.INCONCLUSIVE, GateVerdict.INCONCLUSIVE),
        (EvidenceOutcome.ERROR, GateVerdict.ERROR),
        (EvidenceOutcome.PASS, GateVerdict.PASS),
        (EvidenceOutcome.FAIL, GateVerdict.PASS),
    ],
)
def test_inconclusive_or_errored_report_never_passes(outcome, verdict):
    gate = Gate("there", "true", evidence="metrics")
    gate_report = report({}, outcome, summary="The metrics hold no value.")
    result = evaluate_gate(gate, API, gate_report, STAGING, NOW)
    assert result.outcome is verdict
    if verdict is not GateVerdict.PASS:
        assert result.message.endswith("The metrics hold no value.")


def test_evidence_of_wrong_kind_raises_value_error():
    with pytest.raises(ValueError, match="reads metrics, not junit"):
        evaluate_gate(COVERAGE, API, report({}, kind="junit"), STAGING, NOW)


@pytest.mark.parametrize(
    ("rule", "facts", "message"),
    [
        ("evidence.coverage >= 80", {}, "The report has no value named coverage."),
        ("evidence.a.b > 1", {"a": {}}, "The report has no value named a.b."),
        ('item.labels["pci"] == "yes"', {}, "The item has no value named labels.pci."),
        ("evidence.x > 3", {"x": "ok"}, 'does not match the types of its values: x is "ok".'),
        (
            "evidence.x",
            {"x": 81},
            "X is 81, the rule is evidence.x, which returns neither true nor",
        ),
        ("evidence.x", {"x": "NOT_FOUND: true"}, "returns neither true nor false"),
        ("evidence.x == 1", {"x": float("nan")}, "not finite"),
        ("!(evidence.x > 1)", {"x": float("nan")}, "not finite"),
        ('evidence.x == "y"', {"x": "\ud800"}, "could not be evaluated"),
        ("evidence.x == 1", {"x": object()}, "facts cannot contain a value of type object"),
        ("evidence.x == 1", {"x": 10**400}, "could not be evaluated"),
        (
            "evidence.l.all(a, evidence.l.all(b, evidence.l.all(c, a + b + c >= 0)))",
            {"l": list(range(300))},
            "too many steps",
        ),
        ("timestamp(evidence.x) == timestamp(evidence.x)", {"x": "?"}, "could not be evaluated"),
        ("evidence.l.all(x, x.y > 0)", {"l": [{}]}, "There is no value named y."),
    ],
)
def test_engine_error_gives_error_verdict_with_message(rule, facts, message):
    outcome = evaluate(rule, facts)
    assert outcome.outcome is GateVerdict.ERROR
    assert message in outcome.message


def test_deeply_nested_facts_are_an_error():
    facts = {}
    inner = facts
    for _ in range(5000):
        inner["a"] = {}
        inner = inner["a"]
    assert evaluate("evidence.a == 1", facts).outcome is GateVerdict.ERROR


def test_invalid_rule_is_an_error():
    outcome = evaluate("evidence.coverage >=", {"coverage": 99})
    assert outcome.outcome is GateVerdict.ERROR
    assert "line 1, column 21" in outcome.message


def test_on_fail_warn_applies_only_to_failures():
    gate = Gate("c", "evidence.coverage >= 80", evidence="metrics", on_fail=GateFailureAction.WARN)
    failed = evaluate_gate(gate, API, report({"coverage": 1}), STAGING, NOW)
    assert failed.outcome is GateVerdict.WARN
    missing = evaluate_gate(gate, API, None, STAGING, NOW)
    broken = evaluate_gate(gate, API, report({}), STAGING, NOW)
    assert missing.outcome is GateVerdict.INCONCLUSIVE
    assert broken.outcome is GateVerdict.ERROR


def test_rules_read_the_item_the_release_and_the_environment():
    gate = Gate(
        "where",
        'item.artifact == "payments-api" && item.kind == "image" && item.version == "1.4.2"'
        ' && item.digest.startsWith("sha256:") && item.labels.team == "payments"'
        ' && release.project == "payments" && release.version == "2026.3.1"'
        ' && environment.name == "staging" && environment.tier == "staging"',
    )
    assert evaluate_gate(gate, API, None, STAGING, NOW).outcome is GateVerdict.PASS


def test_gate_without_evidence_kind_cannot_read_report():
    gate = Gate("sneaky", "evidence.coverage >= 80")
    outcome = evaluate_gate(gate, API, report({"coverage": 99}), STAGING, NOW)
    assert outcome.outcome is GateVerdict.ERROR


def test_item_gate_explains_how_to_satisfy_it():
    gate = Gate("image", 'item.version != "1.4.2"')
    outcome = evaluate_gate(gate, API, None, STAGING, NOW)
    assert outcome.message == (
        'payments-api 1.4.2: item.version is "1.4.2", the rule is item.version != "1.4.2".'
    )
    assert outcome.satisfied_by == "Use a version that meets the requirement."


def test_quoted_values_are_truncated():
    outcome = evaluate(
        'evidence.text == "x" && evidence.list == [] && evidence.group == {} && evidence.on',
        {"text": "é" * 500, "list": [1, 2], "group": {"a": 1}, "on": False},
    )
    assert "a list of 2" in outcome.message
    assert "an object with 1 field," in outcome.message
    assert "on is false" in outcome.message
    assert f'"{"é" * 78}…' in outcome.message


def test_absent_value_is_described_as_missing():
    outcome = evaluate("has(evidence.coverage)", {})
    assert outcome.outcome is GateVerdict.FAIL
    assert "coverage is missing" in outcome.message
