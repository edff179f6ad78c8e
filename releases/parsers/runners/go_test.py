"""Go: `go test -json`, an event on each line (`golang/go` src/cmd/test2json, `go doc test2json`)."""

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
"""Lines in which Go says only what the events say too."""


@dataclass(slots=True)
class _Package:
    """What is known of a package so far.

    Attributes:
        running: test → what it has printed.
        tries: test → how its runs ended, each with what it printed.
    """

    running: dict[str, str] = field(default_factory=lambda: defaultdict(str))
    tries: dict[str, list[tuple[Verdict, str]]] = field(default_factory=lambda: defaultdict(list))
    said: str = ""
    failed: bool = False
    has_ended: bool = False
    seconds: float = 0


def is_event(document: Facts) -> bool:
    """Return whether it is the first of such events."""
    return "Action" in document and ("Package" in document or "ImportPath" in document)


def go_test(events: Iterable[Json]) -> Ran:
    """Read the events; packages run at the same time, so that their events are mixed."""
    packages: dict[str, _Package] = defaultdict(_Package)
    began = ""
    for event in map(as_mapping, events):
        began = began or text(event, "Time")
        # Before Go 1.24 what the compiler said is not in the report at all.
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
        began=began,
        seconds=max((each.seconds for each in packages.values()), default=0),
        failure=f"The report is cut off: package {unfinished[0]} has no result."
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
    """Yield each test as it ended in the end; one that never ended took its package with it."""
    is_explained = False
    for test, printed in package.running.items():
        is_explained = True
        yield Test(name, test, Verdict.ERROR, printed or package.said or "It did not end.")
    for test, tries in package.tries.items():
        *before, (verdict, printed) = tries
        if before and all(each.is_bad for each, _ in before):
            before, failed = [], len(before)
        else:
            failed = 0
        for each, said in (*before, (verdict, printed)):
            is_explained |= each.is_bad
            yield Test(name, test, each, said, failed)
    if package.failed and not is_explained:
        yield Test(
            name,
            "the package",
            Verdict.ERROR,
            package.said or "It could not be built.",
            is_place=True,
        )
