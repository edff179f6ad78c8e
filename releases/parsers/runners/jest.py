"""Jest and Vitest: `--json --outputFile` (`jestjs/jest` jest-test-result/src/formatTestResults.ts)."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text, texts

_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "pending": Verdict.SKIPPED,
    "skipped": Verdict.SKIPPED,
    "todo": Verdict.SKIPPED,
    "disabled": Verdict.SKIPPED,
}
_FAILED_TOTALS: Final = ("numFailedTests", "numFailedTestSuites", "numRuntimeErrorTestSuites")


def _recognises(document: Json) -> bool:
    return {"numTotalTests", "testResults"} <= as_mapping(document).keys()


def _read(document: Json) -> Ran:
    members = as_mapping(document)
    files = list(objects(members.get("testResults")))
    start = (number(members.get("startTime")) or 0) / 1000
    ends = [(number(each.get("endTime")) or 0) / 1000 for each in files]
    return Ran(
        [test for file in files for test in _tests(file)],
        began=datetime.fromtimestamp(max(0, min(start, 2**32)), UTC).isoformat() if start else "",
        seconds=max(0, max(ends, default=start) - start),
        failure="The run was interrupted." if members.get("wasInterrupted") is True else "",
        says_failed=members.get("success") is False
        or any(number(members.get(total)) for total in _FAILED_TOTALS),
        records_retries=True,
    )


def _tests(file: Facts) -> Iterator[Test]:
    """Yield the tests of a file; a file that failed outside its tests counts as one error."""
    place = text(file, "name")
    tests = list(objects(file.get("assertionResults")))
    if text(file, "status") == "failed" and all(test.get("status") != "failed" for test in tests):
        yield Test(place, "the file", Verdict.ERROR, text(file, "message"), is_place=True)
    for each in tests:
        verdict = _VERDICTS.get(text(each, "status"), Verdict.ERROR)
        tries = int(number(each.get("invocations")) or 1)
        yield Test(
            place,
            " > ".join((*texts(each.get("ancestorTitles")), text(each, "title"))),
            verdict,
            next(iter(texts(each.get("failureMessages"))), ""),
            max(0, tries - 1) if verdict == Verdict.PASSED else 0,
        )


READER: Final = Runner("Jest and Vitest", _recognises, _read)
