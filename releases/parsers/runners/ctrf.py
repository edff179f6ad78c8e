"""Readers for the Common Test Report Format (`ctrf-io/ctrf` schema) and in-toto test results."""

from collections.abc import Mapping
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
    "skipped": Verdict.SKIPPED,
    "pending": Verdict.SKIPPED,
}
_LISTS: Final = {
    "passedTests": Verdict.PASSED,
    "warnedTests": Verdict.PASSED,
    "failedTests": Verdict.FAILED,
}


def _recognizes(document: Json) -> bool:
    results = as_mapping(document).get("results")
    return isinstance(results, Mapping) and {"summary", "tests"} <= results.keys()


def _read(document: Json) -> Ran:
    results = as_mapping(as_mapping(document)["results"])
    summary = as_mapping(results.get("summary"))
    start, stop = (number(summary.get(name)) or 0 for name in ("start", "stop"))
    started_at = datetime.fromtimestamp(max(0, min(start / 1000, 2**32)), UTC).isoformat()
    return Ran(
        [_test(test) for test in objects(results.get("tests"))],
        text(results, "tool", "name"),
        started_at if start else "",
        max(0, stop - start) / 1000,
        says_failed=bool(number(summary.get("failed"))),
        records_retries=True,
    )


def _test(test: Facts) -> Test:
    suite = test.get("suite")
    location = suite if isinstance(suite, str) else " > ".join(texts(suite))
    verdict = _VERDICTS.get(text(test, "status"), Verdict.ERROR)
    retries = int(number(test.get("retries")) or 0)
    is_flaky = verdict == Verdict.PASSED and (test.get("flaky") is True or retries > 0)
    return Test(
        location or text(test, "filePath"),
        text(test, "name"),
        verdict,
        text(test, "message"),
        max(1, retries) if is_flaky else 0,
        text(test, "filePath") if location else "",
    )


def _is_in_toto(document: Json) -> bool:
    report = as_mapping(document)
    return "result" in report and any(name in report for name in _LISTS)


def _read_in_toto(document: Json) -> Ran:
    report = as_mapping(document)
    tests = [
        Test("", name, verdict)
        for field, verdict in _LISTS.items()
        for name in texts(report.get(field))
    ]
    failed = report.get("result") == "FAILED" and not report.get("failedTests")
    return Ran(
        tests, failure="The run failed, but the report lists no failed tests." if failed else ""
    )


READER: Final = Runner("CTRF", _recognizes, _read)
READER_OF_IN_TOTO: Final = Runner("in-toto test results", _is_in_toto, _read_in_toto)
