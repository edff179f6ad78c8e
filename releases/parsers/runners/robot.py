"""Reader for Robot Framework's `output.xml` (`robotframework/doc/schema/result.xsd`)."""

from collections.abc import Iterator
from typing import Final

from releases.parsers.junit_attributes import seconds_in
from releases.parsers.junit_tally import Verdict
from releases.parsers.runners.port import Ran, Test
from releases.parsers.xml_tree import Element

LEFT_OUT: Final = ("kw", "for", "while", "if", "try", "group", "statistics", "errors")
"""The step-by-step log, which makes up most of a report and is not needed."""
_VERDICTS: Final = {
    "PASS": Verdict.PASSED,
    "FAIL": Verdict.FAILED,
    "SKIP": Verdict.SKIPPED,
    "NOT RUN": Verdict.SKIPPED,
}


def robot(root: Element) -> Ran:
    """Parse a `<robot>` document."""
    suite = root.first("suite")
    seconds = seconds_in({"time": suite.first("status").attributes.get("elapsed", "")}) or 0
    started_at = suite.first("status").attributes.get("start", "")
    tests = [test for top_suite in root.each("suite") for test in _tests(top_suite, "")]
    # A failed suite teardown fails the suite but leaves its tests marked as passed.
    reports_failure = any(map(_has_failed, root.each("suite")))
    return Ran(
        tests, suite.attributes.get("name", ""), started_at, seconds, says_failed=reports_failure
    )


def _has_failed(suite: Element) -> bool:
    failed = suite.first("status").attributes.get("status") == "FAIL"
    return failed or any(map(_has_failed, suite.each("suite")))


def _tests(suite: Element, parent_path: str) -> Iterator[Test]:
    location = ".".join(filter(None, (parent_path, suite.attributes.get("name", ""))))
    for test in suite.each("test"):
        status = test.first("status")
        verdict = _VERDICTS.get(status.attributes.get("status", ""), Verdict.ERROR)
        yield Test(location, test.attributes.get("name", ""), verdict, status.text)
    for child in suite.each("suite"):
        yield from _tests(child, location)
