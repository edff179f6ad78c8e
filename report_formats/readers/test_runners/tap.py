"""Reader for the Test Anything Protocol, versions 12 to 14. Indented lines are ignored."""

import re
from typing import Final

from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReport, RunnerTest

_START: Final = re.compile(r"\s*(?:TAP version 1[0-9]\b|1\.\.[0-9]+\b|(?:not )?ok\b)")
_START_AFTER_TEXT: Final = re.compile(
    r"^(?:(?:TAP version 1[0-9]|1\.\.[0-9]{1,7})$|(?:not )?ok 1\b)", re.MULTILINE
)
_SEARCH_LENGTH: Final = 64 * 1024
_TEST_LINE: Final = re.compile(
    r"(?P<no>not )?ok\b(?: +(?P<number>[0-9]+))?(?: +-)?(?: +(?P<name>[^#\n]*))?(?P<rest>#.*)?"
)
_PLAN_LINE: Final = re.compile(r"1\.\.(?P<last>[0-9]{1,7})")


def is_tap(text: str) -> bool:
    """Return whether the text is TAP. Other output can precede it, but JUnit XML only quotes it."""
    head = text[:_SEARCH_LENGTH].replace("\r", "\n")
    return bool(_START.match(head) or (_START_AFTER_TEXT.search(head) and "<testsuite" not in head))


def read_tap(text: str) -> RunnerReport:
    """Parse TAP output. A test count that differs from the plan means that the run aborted."""
    tests: list[RunnerTest] = []
    planned: int | None = None
    failure = ""
    for line in text.splitlines():
        if match := _TEST_LINE.match(line):
            tests.append(_parse_test(match))
        elif plan := _PLAN_LINE.match(line):
            planned = int(plan["last"])
        elif line.startswith("Bail out!"):
            failure = (
                f"The run bailed out: {line.removeprefix('Bail out!').strip() or 'no reason given'}"
            )
    if not failure and planned != len(tests):
        plan_note = "has no plan line" if planned is None else f"{planned} were planned"
        failure = f"The report is incomplete: it lists {len(tests)} tests but {plan_note}."
    return RunnerReport(tests, failure=failure)


def _parse_test(match: re.Match[str]) -> RunnerTest:
    directive = (match["rest"] or "").lstrip("# ").upper()
    if directive.startswith("SKIP") or (match["no"] and directive.startswith("TODO")):
        verdict = Verdict.SKIPPED
    else:
        verdict = Verdict.FAILED if match["no"] else Verdict.PASSED
    return RunnerTest("", (match["name"] or match["number"] or "").strip(), verdict)
