"""A test that was tried again is one test, and its last try decides."""

import io

import pytest

from report_formats.kinds.junit import JUnitParser
from report_formats.outcomes import EvidenceOutcome

BAD = '<testcase classname="c" name="a"><failure message="timeout"/></testcase>'
GOOD = '<testcase classname="c" name="a"/>'
SKIPPED = '<testcase classname="c" name="a"><skipped/></testcase>'


def parse(*cases, suite="example.org/pay", **attributes):
    said = "".join(f' {name}="{value}"' for name, value in attributes.items())
    raw = f'<testsuites><testsuite name="{suite}"{said}>{"".join(cases)}</testsuite></testsuites>'
    return JUnitParser().parse(io.BytesIO(raw.encode()), limit=10**6)


def counts(parsed):
    return tuple(parsed.facts[name] for name in ("tests", "passed", "failed", "flaky"))


def test_a_case_that_passed_when_it_was_run_again_passed():
    parsed = parse(BAD, '<testcase classname="c" name="b"/>', GOOD, failures=1)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert counts(parsed) == (2, 2, 0, 1)
    assert parsed.facts["failures"] == []
    assert parsed.summary == "2 tests: 2 passed. 1 of them passed only when tried again."


def test_a_case_that_failed_to_the_end_failed_once():
    parsed = parse(BAD, BAD, BAD)
    assert counts(parsed) == (1, 0, 1, 0)
    assert len(parsed.facts["failures"]) == 1


def test_failed_tries_that_surefire_marks_explain_its_totals():
    flaky = (
        '<testcase classname="c" name="a"><flakyFailure message="1"/><flakyError message="2"/>'
        "</testcase>"
    )
    assert parse(flaky, failures=2).outcome is EvidenceOutcome.PASS
    lost = parse(flaky, failures=3)
    assert lost.outcome is EvidenceOutcome.INCONCLUSIVE
    assert lost.summary.endswith("The report's totals declare 3 failed; it shows 2.")


@pytest.mark.parametrize(
    ("tries", "expected"), [((GOOD, GOOD), (1, 1, 0, 1)), ((GOOD, GOOD, BAD), (1, 0, 1, 0))]
)
def test_pytest_writes_failed_tries_as_if_they_had_passed(tries, expected):
    assert counts(parse(*tries, suite="pytest")) == expected


@pytest.mark.parametrize("cases", [(BAD, GOOD, GOOD), (GOOD, BAD, GOOD), (GOOD, BAD)])
def test_no_failure_is_hidden_by_another_test_of_the_same_name(cases):
    """Rows of a data provider: whoever tries again stops after a pass."""
    parsed = parse(*cases)
    assert parsed.outcome is EvidenceOutcome.FAIL
    assert parsed.facts["tests"] == len(cases)


def test_a_case_that_was_skipped_after_it_failed_did_not_pass():
    assert parse(BAD, SKIPPED).outcome is EvidenceOutcome.FAIL


@pytest.mark.parametrize("suite", ["Mocha Tests", "jest tests"], ids=["mocha", "jest"])
def test_a_name_twice_is_two_tests_where_only_the_last_try_is_written(suite):
    assert counts(parse(BAD, GOOD, suite=suite)) == (2, 1, 1, 0)


def test_a_name_twice_is_two_tests_where_tries_are_marked():
    schema = (
        'xsi="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd"'
    )
    raw = f"<testsuite {schema}>{BAD}{GOOD}</testsuite>".encode()
    assert counts(JUnitParser().parse(io.BytesIO(raw), limit=10**6)) == (2, 1, 1, 0)


def test_the_same_case_in_two_suites_is_two_tests():
    """As when the reports of two runs were merged into one file."""
    raw = f"<testsuites><testsuite name='x'>{BAD}</testsuite><testsuite name='x'>{GOOD}</testsuite>"
    parsed = JUnitParser().parse(io.BytesIO(f"{raw}</testsuites>".encode()), limit=10**6)
    assert counts(parsed) == (2, 1, 1, 0)


@pytest.mark.parametrize(
    ("written", "seconds"),
    [("0,250", 0.25), ("12,5", 12.5), ("1,234.5", 1234.5), ("1,234", 1234), ("1.234,5", 1234.5)],
)
def test_a_comma_is_read_as_it_was_meant(written, seconds):
    raw = f"<testsuite time='{written}'><testcase name='a'/></testsuite>".encode()
    facts = JUnitParser().parse(io.BytesIO(raw), limit=10**6).facts
    assert facts["duration_seconds"] == seconds


def test_a_report_that_powershell_stored_in_utf_16_is_read():
    text = f"<?xml version='1.0' encoding='utf-8'?><testsuite>{BAD}</testsuite>"
    parsed = JUnitParser().parse(io.BytesIO(text.encode("utf-16")), limit=10**6)
    assert parsed.facts["failed"] == 1
