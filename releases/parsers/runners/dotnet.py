"""Readers for .NET test results: NUnit, xUnit.net and Visual Studio TRX. Pester writes NUnit 2 XML.

Sources: `nunit/docs` Test-Result-XML-Format, `pester/Pester` schemas/NUnit2, `xunit/xunit.net`
format-xml-v2 and -v3, `microsoft/vstest` TrxLogger.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from releases.parsers.junit_attributes import seconds_in
from releases.parsers.junit_tally import Verdict
from releases.parsers.runners.port import Ran, Test
from releases.parsers.values import number, path_tail
from releases.parsers.xml_tree import Element

_NUNIT: Final = {
    "Passed": Verdict.PASSED,
    "Warning": Verdict.PASSED,
    "Failed": Verdict.FAILED,
    "Skipped": Verdict.SKIPPED,
}
_NUNIT_2: Final = {
    "Success": Verdict.PASSED,
    "Failure": Verdict.FAILED,
    "Ignored": Verdict.SKIPPED,
    "Skipped": Verdict.SKIPPED,
}
_XUNIT: Final = {
    "Pass": Verdict.PASSED,
    "Fail": Verdict.FAILED,
    "Skip": Verdict.SKIPPED,
    "NotRun": Verdict.SKIPPED,
}
_GROUPS: Final = frozenset({"collection", "class"})
"""Elements that contain xUnit.net tests. Version 1 uses `class`."""
_TRX: Final = {
    "Passed": Verdict.PASSED,
    "PassedButRunAborted": Verdict.PASSED,
    "Warning": Verdict.PASSED,
    "Failed": Verdict.FAILED,
    "NotExecuted": Verdict.SKIPPED,
    "NotRunnable": Verdict.SKIPPED,
}
_FINISHED: Final = frozenset({"", "Completed", "Passed", "Failed", "Warning"})
_FAILED_TOTALS: Final = ("failed", "failures", "error", "errors", "timeout", "aborted")
_PARTS_OF_A_TIME: Final = (3600, 60, 1)


def nunit(root: Element) -> Ran:
    """Parse an NUnit 3 `<test-run>`. Inconclusive tests count as errors."""
    seconds = seconds_in({"time": root.attributes.get("duration", "")}) or 0
    started_at = root.attributes.get("start-time", "")
    return Ran(
        list(_cases(root)),
        began=started_at,
        seconds=seconds,
        says_failed=root.attributes.get("result", "").startswith("Failed")
        or _declares_failures(root),
    )


def _declares_failures(totals: Element) -> bool:
    return any(number(totals.attributes.get(name)) for name in _FAILED_TOTALS)


def _cases(parent: Element) -> Iterator[Test]:
    for child in parent.children:
        if child.name == "test-case":
            attributes = child.attributes
            verdict = _NUNIT.get(attributes.get("result", ""), Verdict.ERROR)
            if verdict == Verdict.FAILED and attributes.get("label") in {"Error", "Invalid"}:
                verdict = Verdict.ERROR
            name = attributes.get("name", "")
            yield Test(
                attributes.get("classname", ""), name, verdict, child.said("failure", "message")
            )
        elif child.name == "test-suite":
            yield from _cases(child)


def nunit_2(root: Element) -> Ran:
    """Parse an NUnit 2 `<test-results>`, in which suites nest their children in `<results>`."""
    seconds = seconds_in(root.first("test-suite").attributes) or 0
    failed = root.first("test-suite").attributes.get("result") in {"Failure", "Error"}
    return Ran(
        list(_cases_of_2(root)), seconds=seconds, says_failed=failed or _declares_failures(root)
    )


def _cases_of_2(parent: Element) -> Iterator[Test]:
    for child in parent.children:
        if child.name == "test-case":
            attributes = child.attributes
            verdict = _NUNIT_2.get(attributes.get("result", ""), Verdict.ERROR)
            yield Test("", attributes.get("name", ""), verdict, child.said("failure", "message"))
        else:
            yield from _cases_of_2(child)


def xunit(root: Element) -> Ran:
    """Parse `<assemblies>` or a single `<assembly>`. Fixture and runner errors count as tests."""
    tests: list[Test] = []
    seconds = 0.0
    assemblies = [root] if root.name == "assembly" else list(root.each("assembly"))
    for assembly in assemblies:
        seconds += seconds_in(assembly.attributes) or 0
        tests += [
            Test(
                test.attributes.get("type", ""),
                test.attributes.get("method") or test.attributes.get("name", ""),
                _XUNIT.get(test.attributes.get("result", ""), Verdict.ERROR),
                test.said("failure", "message"),
                file=path_tail(assembly.attributes.get("name", "")),
            )
            for group in assembly.children
            if group.name in _GROUPS
            for test in group.each("test")
        ]
        tests += [
            Test(
                error.attributes.get("type", ""),
                "",
                Verdict.ERROR,
                error.said("failure", "message"),
            )
            for error in assembly.first("errors").children
        ]
    return Ran(tests, seconds=seconds, says_failed=any(map(_declares_failures, assemblies)))


def trx(root: Element) -> Ran:
    """Parse a TRX `<TestRun>`."""
    classes = {
        unit.attributes.get("id", ""): unit.first("TestMethod").attributes.get("className", "")
        for unit in root.first("TestDefinitions").children
    }
    results = [child for child in root.first("Results").children if child.name.endswith("Result")]
    outcome = root.first("ResultSummary").attributes.get("outcome", "")
    times = root.first("Times").attributes
    return Ran(
        [_result(result, classes) for result in results],
        began=times.get("start", ""),
        seconds=sum(_seconds(result.attributes.get("duration", "")) for result in results),
        failure="" if outcome in _FINISHED else f"The run did not finish: {outcome}.",
        says_failed=outcome == "Failed"
        or _declares_failures(root.first("ResultSummary", "Counters")),
    )


def _result(result: Element, classes: Mapping[str, str]) -> Test:
    attributes = result.attributes
    return Test(
        classes.get(attributes.get("testId", ""), ""),
        attributes.get("testName", ""),
        _TRX.get(attributes.get("outcome", ""), Verdict.ERROR),
        result.said("Output", "ErrorInfo", "Message"),
    )


def _seconds(duration: str) -> float:
    """Convert a duration such as `00:00:01.25` to seconds."""
    try:
        parts = [float(part) for part in duration.split(":")]
    except ValueError:
        return 0
    return sum(part * factor for part, factor in zip(parts, _PARTS_OF_A_TIME, strict=False))
