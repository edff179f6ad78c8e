"""A retried test counts once, with the result of its last attempt."""

import io

import pytest

from report_formats.kinds.junit import JUnitParser
from report_formats.outcomes import EvidenceOutcome

BAD = '<testcase classname="c" name="a"><failure message="timeout"/></testcase>'
GOOD = '<testcase classname="c" name="a"/>'
SKIPPED = '<testcase classname="c" name="a"><skipped/></testcase>'


def parse(*cases, suite="example.org/pay", **attributes):
    attribute_text = "".join(f' {name}="{value}"' for name, value in attributes.items())
    raw = f'<testsuites><testsuite name="{suite}"{attribute_text}>{"".join(cases)}</testsuite></testsuites>'
    return JUnitParser().parse(io.BytesIO(raw.encode()), limit=10**6)


def counts(parsed):
    return tuple(parsed.facts[name] for name in ("tests", "passed", "failed", "flaky"))


def test_case_that_passed_on_retry_is_flaky():
    parsed = parse(BAD, '<testcase classname="c" name="b"/>', GOOD, failures=1)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert counts(parsed) == (2, 2, 0, 1)
    assert parsed.facts["failures"] == []
    assert parsed.summary == "2 tests: 2 passed. 1 passed only on retry."


def test_case_that_failed_every_attempt_counts_once():
    parsed = parse(BAD, BAD, BAD)
    assert counts(parsed) == (1, 0, 1, 0)
    assert len(parsed.facts["failures"]) == 1


def test_surefire_flaky_attempts_account_for_declared_failures():
    flaky = (
        '<testcase classname="c" name="a"><flakyFailure message="1"/><flakyError message="2"/>'
        "</testcase>"
    )
    assert parse(flaky, failures=2).outcome is EvidenceOutcome.PASS
    incomplete = parse(flaky, failures=3)
    assert incomplete.outcome is EvidenceOutcome.INCONCLUSIVE
    assert incomplete.summary.endswith("The report's totals count 3 failed, but it lists 2.")


@pytest.mark.parametrize(
    ("attempts", "expected"), [((GOOD, GOOD), (1, 1, 0, 1)), ((GOOD, GOOD, BAD), (1, 0, 1, 0))]
)
def test_pytest_duplicate_passes_are_treated_as_retries(attempts, expected):
    assert counts(parse(*attempts, suite="pytest")) == expected


@pytest.mark.parametrize("cases", [(BAD, GOOD, GOOD), (GOOD, BAD, GOOD), (GOOD, BAD)])
def test_failure_is_not_hidden_by_test_with_same_name(cases):
    """These must be parametrized cases, because retries stop after the first pass."""
    parsed = parse(*cases)
    assert parsed.outcome is EvidenceOutcome.FAIL
    assert parsed.facts["tests"] == len(cases)


def test_skip_after_failure_is_not_a_pass():
    assert parse(BAD, SKIPPED).outcome is EvidenceOutcome.FAIL


@pytest.mark.parametrize("suite", ["Mocha Tests", "jest tests"], ids=["mocha", "jest"])
def test_duplicate_names_are_separate_tests_in_mocha_and_jest(suite):
    assert counts(parse(BAD, GOOD, suite=suite)) == (2, 1, 1, 0)


def test_duplicate_names_are_separate_tests_in_surefire():
    schema = (
        'xsi="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd"'
    )
    raw = f"<testsuite {schema}>{BAD}{GOOD}</testsuite>".encode()
    assert counts(JUnitParser().parse(io.BytesIO(raw), limit=10**6)) == (2, 1, 1, 0)


def test_same_case_in_two_suites_counts_twice():
    """This happens when the reports of two runs are merged into one file."""
    raw = f"<testsuites><testsuite name='x'>{BAD}</testsuite><testsuite name='x'>{GOOD}</testsuite>"
    parsed = JUnitParser().parse(io.BytesIO(f"{raw}</testsuites>".encode()), limit=10**6)
    assert counts(parsed) == (2, 1, 1, 0)


@pytest.mark.parametrize(
    ("written", "seconds"),
    [("0,250", 0.25), ("12,5", 12.5), ("1,234.5", 1234.5), ("1,234", 1234), ("1.234,5", 1234.5)],
)
def test_duration_accepts_decimal_and_grouping_commas(written, seconds):
    raw = f"<testsuite time='{written}'><testcase name='a'/></testsuite>".encode()
    facts = JUnitParser().parse(io.BytesIO(raw), limit=10**6).facts
    assert facts["duration_seconds"] == seconds


def test_utf_16_report_from_powershell_is_parsed():
    text = f"<?xml version='1.0' encoding='utf-8'?><testsuite>{BAD}</testsuite>"
    parsed = JUnitParser().parse(io.BytesIO(text.encode("utf-16")), limit=10**6)
    assert parsed.facts["failed"] == 1
