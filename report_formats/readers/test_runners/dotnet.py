"""Readers for .NET test results: NUnit, xUnit.net and Visual Studio TRX. Pester writes NUnit 2 XML.

Sources: `nunit/docs` Test-Result-XML-Format, `pester/Pester` schemas/NUnit2, `xunit/xunit.net`
format-xml-v2 and -v3, `microsoft/vstest` TrxLogger.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from report_formats.facts.platforms import Platform, parse_platform
from report_formats.parsing.json_values import strip_checkout_path, to_float
from report_formats.parsing.xml_tree import Element
from report_formats.readers.junit.attributes import parse_duration_seconds
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReport, RunnerTest

_NUNIT_VERDICTS: Final = {
    "Passed": Verdict.PASSED,
    "Warning": Verdict.PASSED,
    "Failed": Verdict.FAILED,
    "Skipped": Verdict.SKIPPED,
}
_NUNIT_2_VERDICTS: Final = {
    "Success": Verdict.PASSED,
    "Failure": Verdict.FAILED,
    "Ignored": Verdict.SKIPPED,
    "Skipped": Verdict.SKIPPED,
}
_XUNIT_VERDICTS: Final = {
    "Pass": Verdict.PASSED,
    "Fail": Verdict.FAILED,
    "Skip": Verdict.SKIPPED,
    "NotRun": Verdict.SKIPPED,
}
_XUNIT_GROUP_ELEMENTS: Final = frozenset({"collection", "class"})
"""Elements that contain xUnit.net tests. Version 1 uses `class`."""
_TRX_VERDICTS: Final = {
    "Passed": Verdict.PASSED,
    "PassedButRunAborted": Verdict.PASSED,
    "Warning": Verdict.PASSED,
    "Failed": Verdict.FAILED,
    "NotExecuted": Verdict.SKIPPED,
    "NotRunnable": Verdict.SKIPPED,
}
_FINISHED_OUTCOMES: Final = frozenset({"", "Completed", "Passed", "Failed", "Warning"})
_FAILED_TOTALS: Final = ("failed", "failures", "error", "errors", "timeout", "aborted")
_SECONDS_PER_UNIT: Final = (3600, 60, 1)


def read_nunit(root: Element) -> RunnerReport:
    """Parse an NUnit 3 `<test-run>`. Inconclusive tests count as errors."""
    seconds = parse_duration_seconds({"time": root.attributes.get("duration", "")}) or 0
    started_at = root.attributes.get("start-time", "")
    return RunnerReport(
        list(_iter_nunit_cases(root)),
        started_at=started_at,
        seconds=seconds,
        reports_failure=root.attributes.get("result", "").startswith("Failed")
        or _declares_failures(root),
        platform=_read_nunit_platform(root),
    )


def _read_nunit_platform(root: Element) -> Platform:
    attributes = (
        root.first("environment").attributes or root.first("test-suite", "environment").attributes
    )
    return parse_platform(attributes.get("os-version", ""), attributes.get("os-architecture", ""))


def _declares_failures(totals: Element) -> bool:
    return any(to_float(totals.attributes.get(name)) for name in _FAILED_TOTALS)


def _iter_nunit_cases(parent: Element) -> Iterator[RunnerTest]:
    for child in parent.children:
        if child.name == "test-case":
            attributes = child.attributes
            verdict = _NUNIT_VERDICTS.get(attributes.get("result", ""), Verdict.ERROR)
            if verdict == Verdict.FAILED and attributes.get("label") in {"Error", "Invalid"}:
                verdict = Verdict.ERROR
            name = attributes.get("name", "")
            yield RunnerTest(
                attributes.get("classname", ""),
                name,
                verdict,
                child.find_text("failure", "message"),
            )
        elif child.name == "test-suite":
            yield from _iter_nunit_cases(child)


def read_nunit_2(root: Element) -> RunnerReport:
    """Parse an NUnit 2 `<test-results>`, in which suites nest their children in `<results>`."""
    seconds = parse_duration_seconds(root.first("test-suite").attributes) or 0
    failed = root.first("test-suite").attributes.get("result") in {"Failure", "Error"}
    return RunnerReport(
        list(_iter_nunit_2_cases(root)),
        seconds=seconds,
        reports_failure=failed or _declares_failures(root),
        platform=_read_nunit_platform(root),
    )


def _iter_nunit_2_cases(parent: Element) -> Iterator[RunnerTest]:
    for child in parent.children:
        if child.name == "test-case":
            attributes = child.attributes
            verdict = _NUNIT_2_VERDICTS.get(attributes.get("result", ""), Verdict.ERROR)
            yield RunnerTest(
                "", attributes.get("name", ""), verdict, child.find_text("failure", "message")
            )
        else:
            yield from _iter_nunit_2_cases(child)


def read_xunit(root: Element) -> RunnerReport:
    """Parse `<assemblies>` or a single `<assembly>`. Fixture and runner errors count as tests."""
    tests: list[RunnerTest] = []
    seconds = 0.0
    assemblies = [root] if root.name == "assembly" else list(root.iter_children("assembly"))
    for assembly in assemblies:
        seconds += parse_duration_seconds(assembly.attributes) or 0
        tests += [
            RunnerTest(
                test.attributes.get("type", ""),
                test.attributes.get("method") or test.attributes.get("name", ""),
                _XUNIT_VERDICTS.get(test.attributes.get("result", ""), Verdict.ERROR),
                test.find_text("failure", "message"),
                file=strip_checkout_path(assembly.attributes.get("name", "")),
            )
            for group in assembly.children
            if group.name in _XUNIT_GROUP_ELEMENTS
            for test in group.iter_children("test")
        ]
        tests += [
            RunnerTest(
                error.attributes.get("type", ""),
                "",
                Verdict.ERROR,
                error.find_text("failure", "message"),
            )
            for error in assembly.first("errors").children
        ]
    return RunnerReport(
        tests,
        seconds=seconds,
        reports_failure=any(map(_declares_failures, assemblies)),
        platform=parse_platform(*(entry.attributes.get("environment", "") for entry in assemblies)),
    )


def read_trx(root: Element) -> RunnerReport:
    classes = {
        unit.attributes.get("id", ""): unit.first("TestMethod").attributes.get("className", "")
        for unit in root.first("TestDefinitions").children
    }
    results = _get_trx_results(root.first("Results"))
    outcome = root.first("ResultSummary").attributes.get("outcome", "")
    times = root.first("Times").attributes
    return RunnerReport(
        [test for result in results for test in _parse_trx_result(result, classes)],
        started_at=times.get("start", ""),
        seconds=sum(_parse_duration(result.attributes.get("duration", "")) for result in results),
        failure="" if outcome in _FINISHED_OUTCOMES else f"The run did not finish: {outcome}.",
        reports_failure=outcome == "Failed"
        or _declares_failures(root.first("ResultSummary", "Counters")),
    )


def _get_trx_results(parent: Element) -> list[Element]:
    return [
        child for child in parent.children if child.name.endswith(("Result", "ResultAggregation"))
    ]


def _parse_trx_result(result: Element, classes: Mapping[str, str]) -> list[RunnerTest]:
    """Return a test, or its data rows. Their parent counts only for a failure that no row shows."""
    attributes = result.attributes
    test = RunnerTest(
        classes.get(attributes.get("testId", ""), ""),
        attributes.get("testName", ""),
        _TRX_VERDICTS.get(attributes.get("outcome", ""), Verdict.ERROR),
        result.find_text("Output", "ErrorInfo", "Message"),
    )
    inner = _get_trx_results(result.first("InnerResults"))
    rows = [row for child in inner for row in _parse_trx_result(child, classes)]
    if test.verdict.is_failure and not any(row.verdict.is_failure for row in rows):
        rows.append(test)
    return rows or [test]


def _parse_duration(duration: str) -> float:
    """Convert a duration such as `00:00:01.25` to seconds."""
    try:
        parts = [float(part) for part in duration.split(":")]
    except ValueError:
        return 0
    return sum(part * factor for part, factor in zip(parts, _SECONDS_PER_UNIT, strict=False))
