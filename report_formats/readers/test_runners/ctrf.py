"""Readers for the Common Test Report Format (`ctrf-io/ctrf` schema) and in-toto test results."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "skipped": Verdict.SKIPPED,
    "pending": Verdict.SKIPPED,
}
_IN_TOTO_VERDICTS: Final = {
    "passedTests": Verdict.PASSED,
    "warnedTests": Verdict.PASSED,
    "failedTests": Verdict.FAILED,
}


def _recognizes(document: Json) -> bool:
    results = as_mapping(document).get("results")
    return isinstance(results, Mapping) and {"summary", "tests"} <= results.keys()


def _read(document: Json) -> RunnerReport:
    results = as_mapping(as_mapping(document)["results"])
    summary = as_mapping(results.get("summary"))
    start, stop = (to_float(summary.get(name)) or 0 for name in ("start", "stop"))
    started_at = datetime.fromtimestamp(max(0, min(start / 1000, 2**32)), UTC).isoformat()
    return RunnerReport(
        [_parse_test(test) for test in iter_objects(results.get("tests"))],
        get_text(results, "tool", "name"),
        started_at if start else "",
        max(0, stop - start) / 1000,
        reports_failure=bool(to_float(summary.get("failed"))),
        records_retries=True,
        platform=parse_platform(get_text(results, "environment", "osPlatform")),
    )


def _parse_test(test: Facts) -> RunnerTest:
    suite = test.get("suite")
    location = suite if isinstance(suite, str) else " > ".join(get_text_list(suite))
    verdict = _VERDICTS.get(get_text(test, "status"), Verdict.ERROR)
    retries = int(to_float(test.get("retries")) or 0)
    is_flaky = verdict == Verdict.PASSED and (test.get("flaky") is True or retries > 0)
    return RunnerTest(
        location or get_text(test, "filePath"),
        get_text(test, "name"),
        verdict,
        get_text(test, "message"),
        max(1, retries) if is_flaky else 0,
        get_text(test, "filePath") if location else "",
    )


def _is_in_toto(document: Json) -> bool:
    report = as_mapping(document)
    return "result" in report and any(name in report for name in _IN_TOTO_VERDICTS)


def _read_in_toto(document: Json) -> RunnerReport:
    report = as_mapping(document)
    tests = [
        RunnerTest("", name, verdict)
        for field, verdict in _IN_TOTO_VERDICTS.items()
        for name in get_text_list(report.get(field))
    ]
    failed = report.get("result") == "FAILED" and not report.get("failedTests")
    return RunnerReport(
        tests, failure="The run failed, but the report lists no failed tests." if failed else ""
    )


READER: Final = RunnerReader("CTRF", _recognizes, _read)
IN_TOTO_READER: Final = RunnerReader("in-toto test results", _is_in_toto, _read_in_toto)
