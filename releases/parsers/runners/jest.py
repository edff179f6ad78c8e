"""Reader for Jest and Vitest `--json` output (jest-test-result/src/formatTestResults.ts)."""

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


def _recognizes(document: Json) -> bool:
    return {"numTotalTests", "testResults"} <= as_mapping(document).keys()


def _read(document: Json) -> Ran:
    report = as_mapping(document)
    files = list(objects(report.get("testResults")))
    start = (number(report.get("startTime")) or 0) / 1000
    end_times = [(number(file.get("endTime")) or 0) / 1000 for file in files]
    return Ran(
        [test for file in files for test in _tests(file)],
        began=datetime.fromtimestamp(max(0, min(start, 2**32)), UTC).isoformat() if start else "",
        seconds=max(0, max(end_times, default=start) - start),
        failure="The run was interrupted." if report.get("wasInterrupted") is True else "",
        says_failed=report.get("success") is False
        or any(number(report.get(total)) for total in _FAILED_TOTALS),
        records_retries=True,
    )


def _tests(file: Facts) -> Iterator[Test]:
    """Yield a file's tests. A file that failed outside its tests counts as one error."""
    location = text(file, "name")
    tests = list(objects(file.get("assertionResults")))
    if text(file, "status") == "failed" and all(test.get("status") != "failed" for test in tests):
        yield Test(location, "the file", Verdict.ERROR, text(file, "message"), is_place=True)
    for test in tests:
        verdict = _VERDICTS.get(text(test, "status"), Verdict.ERROR)
        attempts = int(number(test.get("invocations")) or 1)
        yield Test(
            location,
            " > ".join((*texts(test.get("ancestorTitles")), text(test, "title"))),
            verdict,
            next(iter(texts(test.get("failureMessages"))), ""),
            max(0, attempts - 1) if verdict == Verdict.PASSED else 0,
        )


READER: Final = Runner("Jest and Vitest", _recognizes, _read)
