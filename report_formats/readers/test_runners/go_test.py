"""Reader for `go test -json`, which writes one event per line (`go doc test2json`)."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, to_float
from report_formats.port import Facts
from report_formats.readers.junit.cases import MAX_MESSAGE_LENGTH
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReport, RunnerTest

_FAILED_PACKAGE: Final = re.compile(r"FAIL\s++(\S++)")
"""Before Go 1.24, `FAIL pkg [build failed]` and the compiler's output are text between the events."""
_FAILURE_TEXT: Final = re.compile(
    r'^(?:go: (?!warning)|signal: |exit status )|\.go:\d++:\d++: (?!warning|note)|"Action":'
    r"|(?<![\w/.-])(?:fail|failed|error|fatal|panic|killed|terminated)(?![\w/-])",
    re.IGNORECASE,
)
"""Text that reports a failure, or that contains a damaged event."""
_VERDICTS: Final = {"pass": Verdict.PASSED, "fail": Verdict.FAILED, "skip": Verdict.SKIPPED}
_STATUS_LINE_PREFIXES: Final = ("=== ", "--- ")
"""Prefixes of output lines that only repeat information from the events."""


@dataclass(slots=True)
class _Package:
    """The state of a package while its events are read.

    Attributes:
        running: output so far, by name of the unfinished test.
        attempts: verdict and output of each finished attempt, by test name.
    """

    running: dict[str, str] = field(default_factory=lambda: defaultdict(str))
    attempts: dict[str, list[tuple[Verdict, str]]] = field(
        default_factory=lambda: defaultdict(list)
    )
    output: str = ""
    failed: bool = False
    failed_in_text: bool = False
    has_started: bool = False
    has_ended: bool = False
    seconds: float = 0


def is_go_test_event(document: Facts) -> bool:
    """Return whether the object is a `go test -json` event."""
    if document.keys() <= {"Time", "Action", "Test"}:  # `go tool test2json` names no package
        return get_text(document, "Action") in {"start", "run"}
    return "Action" in document and ("Package" in document or "ImportPath" in document)


def read_go_test(events: Iterable[Json]) -> RunnerReport:
    """Parse events and lines of text. Packages run in parallel, so their events are interleaved."""
    packages: dict[str, _Package] = defaultdict(_Package)
    started_at = failure_text = ""
    for event in events:
        if isinstance(event, str):
            if match := _FAILED_PACKAGE.match(event):
                package = packages[match[1]]
                package.output, package.has_ended, package.failed_in_text = event, True, True
            elif not failure_text and _FAILURE_TEXT.search(event):
                failure_text = event
            continue
        started_at = started_at or get_text(event, "Time")
        name = get_text(event, "Package") or get_text(event, "ImportPath").partition(" ")[0]
        _apply_event(packages[name], as_mapping(event))
    tests = [test for name, package in packages.items() for test in _iter_tests(name, package)]
    unfinished = [
        name
        for name, package in packages.items()
        if package.has_started and not package.has_ended and not package.running
    ]
    failure = ""
    if unfinished:
        failure = f"The report is truncated: package {unfinished[0]} has no result."
    elif failure_text and not any(test.verdict.is_failure for test in tests):
        failure = f'The output reports an error: "{truncate_line(failure_text, 200)}".'
    return RunnerReport(
        tests,
        started_at=started_at,
        seconds=max((package.seconds for package in packages.values()), default=0),
        failure=failure,
        records_retries=True,
    )


def _apply_event(package: _Package, event: Facts) -> None:
    action, test = get_text(event, "Action"), get_text(event, "Test")
    package.has_started |= action == "start" or bool(test)
    if action in {"output", "build-output"}:
        output = get_text(event, "Output")
        if test and not output.lstrip().startswith(_STATUS_LINE_PREFIXES):
            package.running[test] = (package.running[test] + output)[:MAX_MESSAGE_LENGTH]
        elif not test:
            package.output = (package.output + output)[:MAX_MESSAGE_LENGTH]
    elif action == "run":
        package.running[test] = ""
    elif test and action in _VERDICTS:
        package.attempts[test].append((_VERDICTS[action], package.running.pop(test, "")))
    elif action in {*_VERDICTS, "build-fail"}:
        package.failed, package.has_ended = action.endswith("fail"), True
        package.seconds += to_float(event.get("Elapsed")) or 0


def _iter_tests(name: str, package: _Package) -> Iterator[RunnerTest]:
    """Yield each test's final result. A test that never finished crashed its package."""
    has_failed_test = False
    for test, output in package.running.items():
        has_failed_test = True
        yield RunnerTest(name, test, Verdict.ERROR, output or package.output or "It did not end.")
    for test, attempts in package.attempts.items():
        *earlier, (verdict, output) = attempts
        if earlier and all(attempt_verdict.is_failure for attempt_verdict, _ in earlier):
            earlier, failed = [], len(earlier)
        else:
            failed = 0
        for attempt_verdict, attempt_output in (*earlier, (verdict, output)):
            has_failed_test |= attempt_verdict.is_failure
            yield RunnerTest(name, test, attempt_verdict, attempt_output, failed)
    if (package.failed or package.failed_in_text) and not has_failed_test:
        yield RunnerTest(
            name,
            "the package",
            Verdict.ERROR,
            package.output or "It could not be built.",
            is_location_failure=True,
        )
