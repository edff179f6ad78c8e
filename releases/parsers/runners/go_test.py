"""Reader for `go test -json`, which writes one event per line (`go doc test2json`)."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from common.canonical import Json
from releases.parsers.junit_cases import LONGEST_MESSAGE
from releases.parsers.junit_tally import Verdict
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Test
from releases.parsers.values import number, text

BEGINS: Final = re.compile(r'\s*\{"(?:Time|Action|ImportPath)":"')
_VERDICTS: Final = {"pass": Verdict.PASSED, "fail": Verdict.FAILED, "skip": Verdict.SKIPPED}
_FRAME: Final = ("=== ", "--- ")
"""Prefixes of output lines that only repeat information from the events."""


@dataclass(slots=True)
class _Package:
    """The state of a package while its events are read.

    Attributes:
        running: output so far, by name of the unfinished test.
        attempts: verdict and output of each finished attempt, by test name.
    """

    running: dict[str, str] = field(default_factory=lambda: defaultdict(str))
    tries: dict[str, list[tuple[Verdict, str]]] = field(default_factory=lambda: defaultdict(list))
    said: str = ""
    failed: bool = False
    has_ended: bool = False
    seconds: float = 0


def is_event(document: Facts) -> bool:
    """Return whether the object is a `go test -json` event."""
    return "Action" in document and ("Package" in document or "ImportPath" in document)


def go_test(events: Iterable[Json]) -> Ran:
    """Parse the events. Packages run in parallel, so their events are interleaved."""
    packages: dict[str, _Package] = defaultdict(_Package)
    started_at = ""
    for event in map(as_mapping, events):
        started_at = started_at or text(event, "Time")
        # Before Go 1.24, compiler output is not included in the report.
        name = text(event, "Package") or text(event, "ImportPath").partition(" ")[0]
        _take(packages[name], event)
    tests = [test for name, package in packages.items() for test in _tests(name, package)]
    unfinished = [
        name
        for name, package in packages.items()
        if package.tries and not package.has_ended and not package.running
    ]
    return Ran(
        tests,
        began=started_at,
        seconds=max((package.seconds for package in packages.values()), default=0),
        failure=f"The report is truncated: package {unfinished[0]} has no result."
        if unfinished
        else "",
        records_retries=True,
    )


def _take(package: _Package, event: Facts) -> None:
    action, test = text(event, "Action"), text(event, "Test")
    if action in {"output", "build-output"}:
        output = text(event, "Output")
        if test and not output.lstrip().startswith(_FRAME):
            package.running[test] = (package.running[test] + output)[:LONGEST_MESSAGE]
        elif not test:
            package.said = (package.said + output)[:LONGEST_MESSAGE]
    elif action == "run":
        package.running[test] = ""
    elif test and action in _VERDICTS:
        package.tries[test].append((_VERDICTS[action], package.running.pop(test, "")))
    elif action in {*_VERDICTS, "build-fail"}:
        package.failed, package.has_ended = action.endswith("fail"), True
        package.seconds += number(event.get("Elapsed")) or 0


def _tests(name: str, package: _Package) -> Iterator[Test]:
    """Yield each test's final result. A test that never finished crashed its package."""
    has_failed_test = False
    for test, output in package.running.items():
        has_failed_test = True
        yield Test(name, test, Verdict.ERROR, output or package.said or "It did not end.")
    for test, attempts in package.tries.items():
        *earlier, (verdict, output) = attempts
        if earlier and all(attempt_verdict.is_bad for attempt_verdict, _ in earlier):
            earlier, failed = [], len(earlier)
        else:
            failed = 0
        for attempt_verdict, attempt_output in (*earlier, (verdict, output)):
            has_failed_test |= attempt_verdict.is_bad
            yield Test(name, test, attempt_verdict, attempt_output, failed)
    if package.failed and not has_failed_test:
        yield Test(
            name,
            "the package",
            Verdict.ERROR,
            package.said or "It could not be built.",
            is_place=True,
        )
