"""Data rows and ordered tests in TRX reports."""

import pytest

from tests.report_formats.detected import read_report


def result(outcome, *rows, tag="UnitTestResult"):
    inner = f"<InnerResults>{''.join(rows)}</InnerResults>"
    return f'<{tag} testName="Rounds" outcome="{outcome}">{inner}</{tag}>'


PASSED, FAILED = result("Passed"), result("Failed")


@pytest.mark.parametrize(
    ("results", "counts"),
    [
        (result("Failed", PASSED, FAILED, PASSED), [3, 2, 1]),
        (result("Passed", PASSED, FAILED), [2, 1, 1]),
        (result("Failed", PASSED), [2, 1, 1]),
        (
            result("Passed", result("Passed", PASSED, PASSED), tag="TestResultAggregation"),
            [2, 2, 0],
        ),
    ],
    ids=["failed row", "passed parent", "only the parent failed", "ordered test"],
)
def test_rows_count_as_tests(results, counts):
    facts = read_report(f"<TestRun><Results>{results}</Results></TestRun>").facts
    assert [facts[name] for name in ("tests", "passed", "failed")] == counts
