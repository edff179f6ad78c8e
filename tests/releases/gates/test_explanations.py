"""Failed gates are explained in the user's words, while their stored identity stays the same."""

import pytest

from releases.gates import Gate, evaluate_gate, evaluate_on_reports
from report_formats.discovery import get_evidence_kind
from report_formats.kind import FallbackKind
from report_formats.outcomes import EvidenceOutcome
from tests.releases.gates.test_evaluate import API, NOW, STAGING, evaluate, report

ALL_PASSED = "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0"


def junit(*names, errors=0):
    failures = [{"name": name, "message": ""} for name in names]
    counts = {"tests": 6, "passed": 6 - len(names), "failed": len(names) - errors, "skipped": 0}
    facts = {**counts, "errors": errors, "failures": failures}
    return report(facts, EvidenceOutcome.FAIL, kind="junit", name=names[0])


def explain(expression, gate_report):
    gate = Gate("gate", expression, evidence=gate_report.kind)
    return evaluate_gate(gate, API, gate_report, STAGING, NOW)


def test_failed_test_is_named_and_the_message_keeps_the_rule():
    outcome = explain(ALL_PASSED, junit("test_refund"))
    assert outcome.description == f"{API}: 1 of 6 tests failed: test_refund."
    assert outcome.satisfied_by == (
        f"Fix the tests and run the pipeline again, or upload a new JUnit report for {API}."
    )
    assert outcome.message == f"{API}: failed is 1, the rule is evidence.failed == 0."


def test_failures_and_errors_are_one_sentence_with_the_first_names():
    outcome = explain(ALL_PASSED, junit(*"abcde", errors=1))
    assert outcome.description == (
        f"{API}: 5 of 6 tests failed or ended in an error: a, b, c and 2 more."
    )


def test_explanation_covers_several_reports():
    gate = Gate("tests", ALL_PASSED, evidence="junit")
    outcome = evaluate_on_reports(gate, API, [junit("a"), junit("b")], STAGING, NOW)
    assert outcome.description.startswith(f"{API}: 2 of 12 tests failed: a, b. Based on 2 reports")


@pytest.mark.parametrize(
    ("expression", "value", "expected"),
    [
        ("evidence.x >= 80.0", 71.2, "x is 71.2, the requirement is at least 80.0."),
        ("evidence.x < -1", 0, "x is 0, the requirement is less than -1."),
        ("evidence.x == 0", 2, "x is 2, the requirement is exactly 0."),
        ("evidence.x", False, "x is false but must be true."),
        ("!evidence.x", True, "x is true but must be false."),
        ('evidence.x == "OK"', "ERROR", 'x is "ERROR" but must be "OK".'),
        ("evidence.x * 2 > 5", 1, "x is 1, the rule is evidence.x * 2 > 5."),
    ],
)
def test_only_complex_conditions_are_quoted(expression, value, expected):
    assert evaluate(expression, {"x": value}).description == f"{API}: {expected}"


@pytest.mark.parametrize(
    ("kind", "name", "facts", "expected"),
    [
        ("ansible", "unreachable", {"unreachable": 2}, "2 unreachable hosts"),
        (
            "ansible",
            "failures",
            {"failures": 1, "failed_tasks": [{"task": "Restart", "host": "web"}]},
            "1 failed task: Restart",
        ),
        ("plan", "destroys", {"destroys": 1}, "1 resource would be destroyed or replaced"),
    ],
)
def test_kind_describes_its_own_failure(kind, name, facts, expected):
    assert get_evidence_kind(kind).describe_failure(facts, name) == expected


def test_kind_without_descriptions_and_older_facts_get_the_default():
    assert FallbackKind("licenses").describe_failure({"denied": 1}, "denied") == ""
    outcome = explain("evidence.failed == 0", report({"failed": 1}, kind="junit"))
    assert outcome.description == f"{API}: failed is 1, the requirement is exactly 0."
