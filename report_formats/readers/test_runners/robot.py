"""Reader for Robot Framework's `output.xml` (`robotframework/doc/schema/result.xsd`)."""

from collections.abc import Iterator
from typing import Final

from report_formats.facts.platforms import parse_platform
from report_formats.parsing.xml_tree import Element
from report_formats.readers.junit.attributes import parse_duration_seconds
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReport, RunnerTest

SKIPPED_ELEMENTS: Final = ("kw", "for", "while", "if", "try", "group", "statistics", "errors")
"""The step-by-step log, which makes up most of a report and is not needed."""
_VERDICTS: Final = {
    "PASS": Verdict.PASSED,
    "FAIL": Verdict.FAILED,
    "SKIP": Verdict.SKIPPED,
    "NOT RUN": Verdict.SKIPPED,
}


def read_robot(root: Element) -> RunnerReport:
    suite = root.first("suite")
    seconds = (
        parse_duration_seconds({"time": suite.first("status").attributes.get("elapsed", "")}) or 0
    )
    started_at = suite.first("status").attributes.get("start", "")
    tests = [
        test for top_suite in root.iter_children("suite") for test in _iter_tests(top_suite, "")
    ]
    # A failed suite teardown fails the suite but leaves its tests marked as passed.
    reports_failure = any(map(_has_failed, root.iter_children("suite")))
    return RunnerReport(
        tests,
        suite.attributes.get("name", ""),
        started_at,
        seconds,
        reports_failure=reports_failure,
        platform=parse_platform(root.attributes.get("generator", "")),
    )


def _has_failed(suite: Element) -> bool:
    failed = suite.first("status").attributes.get("status") == "FAIL"
    return failed or any(map(_has_failed, suite.iter_children("suite")))


def _iter_tests(suite: Element, parent_path: str) -> Iterator[RunnerTest]:
    location = ".".join(filter(None, (parent_path, suite.attributes.get("name", ""))))
    for test in suite.iter_children("test"):
        status = test.first("status")
        verdict = _VERDICTS.get(status.attributes.get("status", ""), Verdict.ERROR)
        yield RunnerTest(location, test.attributes.get("name", ""), verdict, status.text)
    for child in suite.iter_children("suite"):
        yield from _iter_tests(child, location)
