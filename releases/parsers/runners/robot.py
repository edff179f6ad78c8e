"""Robot Framework: `output.xml` (`robotframework/doc/schema/result.xsd`)."""

from collections.abc import Iterator
from typing import Final

from releases.parsers.junit_attributes import seconds_in
from releases.parsers.junit_tally import Verdict
from releases.parsers.runners.port import Ran, Test
from releases.parsers.xml_tree import Element

LEFT_OUT: Final = ("kw", "for", "while", "if", "try", "group", "statistics", "errors")
"""What each test did, step by step: nearly all of a report."""
_VERDICTS: Final = {
    "PASS": Verdict.PASSED,
    "FAIL": Verdict.FAILED,
    "SKIP": Verdict.SKIPPED,
    "NOT RUN": Verdict.SKIPPED,
}


def robot(root: Element) -> Ran:
    """Read `<robot>`."""
    suite = root.first("suite")
    seconds = seconds_in({"time": suite.first("status").attributes.get("elapsed", "")}) or 0
    began = suite.first("status").attributes.get("start", "")
    tests = [test for each in root.each("suite") for test in _tests(each, "")]
    # A failed suite teardown fails the suite, and leaves its tests marked as passed.
    says_failed = any(map(_has_failed, root.each("suite")))
    return Ran(tests, suite.attributes.get("name", ""), began, seconds, says_failed=says_failed)


def _has_failed(suite: Element) -> bool:
    failed = suite.first("status").attributes.get("status") == "FAIL"
    return failed or any(map(_has_failed, suite.each("suite")))


def _tests(suite: Element, above: str) -> Iterator[Test]:
    place = ".".join(filter(None, (above, suite.attributes.get("name", ""))))
    for test in suite.each("test"):
        status = test.first("status")
        verdict = _VERDICTS.get(status.attributes.get("status", ""), Verdict.ERROR)
        yield Test(place, test.attributes.get("name", ""), verdict, status.text)
    for inner in suite.each("suite"):
        yield from _tests(inner, place)
