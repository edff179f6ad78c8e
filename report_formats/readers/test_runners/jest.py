"""Reader for Jest and Vitest `--json` output (jest-test-result/src/formatTestResults.ts)."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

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


def _read(document: Json) -> RunnerReport:
    report = as_mapping(document)
    files = list(iter_objects(report.get("testResults")))
    start = (to_float(report.get("startTime")) or 0) / 1000
    end_times = [(to_float(file.get("endTime")) or 0) / 1000 for file in files]
    return RunnerReport(
        [test for file in files for test in _iter_tests(file)],
        started_at=datetime.fromtimestamp(max(0, min(start, 2**32)), UTC).isoformat()
        if start
        else "",
        seconds=max(0, max(end_times, default=start) - start),
        failure="The run was interrupted." if report.get("wasInterrupted") is True else "",
        reports_failure=report.get("success") is False
        or any(to_float(report.get(total)) for total in _FAILED_TOTALS),
        records_retries=True,
    )


def _iter_tests(file: Facts) -> Iterator[RunnerTest]:
    """Yield a file's tests. A file that failed outside its tests counts as one error."""
    location = get_text(file, "name")
    tests = list(iter_objects(file.get("assertionResults")))
    if get_text(file, "status") == "failed" and all(
        test.get("status") != "failed" for test in tests
    ):
        yield RunnerTest(
            location, "the file", Verdict.ERROR, get_text(file, "message"), is_location_failure=True
        )
    for test in tests:
        verdict = _VERDICTS.get(get_text(test, "status"), Verdict.ERROR)
        attempts = int(to_float(test.get("invocations")) or 1)
        yield RunnerTest(
            location,
            " > ".join((*get_text_list(test.get("ancestorTitles")), get_text(test, "title"))),
            verdict,
            next(iter(get_text_list(test.get("failureMessages"))), ""),
            max(0, attempts - 1) if verdict == Verdict.PASSED else 0,
        )


READER: Final = RunnerReader("Jest and Vitest", _recognizes, _read)
