"""Reader for pytest-json-report (`pytest_jsonreport/plugin.py`)."""

from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "xpassed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "skipped": Verdict.SKIPPED,
    "xfailed": Verdict.SKIPPED,
}
_EXIT_REASONS: Final = {
    2: "was interrupted",
    3: "had an internal error",
    4: "was called with invalid arguments",
}
_CLEAN_EXIT_CODES: Final = (0, 5)
"""Exit code 5 means that no tests were collected, which is inconclusive."""
_STAGES: Final = ("setup", "call", "teardown")


def _recognizes(document: Json) -> bool:
    return {"exitcode", "summary", "created"} <= as_mapping(document).keys()


def _read(document: Json) -> RunnerReport:
    report = as_mapping(document)
    tests = [_parse_test(test) for test in iter_objects(report.get("tests"))]
    exit_reason = _EXIT_REASONS.get(int(to_float(report.get("exitcode")) or 0))
    failure = f"pytest {exit_reason}." if exit_reason else ""
    declared_total = to_float(as_mapping(report.get("summary")).get("total")) or 0
    if not failure and declared_total > len(tests):
        failure = "The report omits its tests. Generate it without --json-report-omit=tests."
    seconds = to_float(report.get("duration")) or 0
    ended_at = to_float(report.get("created")) or 0
    started_at = datetime.fromtimestamp(max(0, min(ended_at - seconds, 2**32)), UTC).isoformat()
    return RunnerReport(
        tests,
        started_at=started_at,
        seconds=seconds,
        failure=failure,
        reports_failure=report.get("exitcode") not in _CLEAN_EXIT_CODES
        or any(
            to_float(as_mapping(report.get("summary")).get(total)) for total in ("failed", "error")
        ),
        records_retries=True,
        holds_secrets=True,
        platform=parse_platform(get_text(document, "environment", "Platform")),
    )


def _parse_test(test: Facts) -> RunnerTest:
    location, _, name = get_text(test, "nodeid").partition("::")
    crashes = [get_text(test, step, "crash", "message") for step in _STAGES]
    if test.get("outcome") == "rerun":
        # pytest-rerunfailures: the outcome is the first attempt's, the stages are the last attempt's.
        stages = {get_text(test, stage, "outcome") for stage in _STAGES if stage in test}
        if "call" in test and stages == {"passed"}:
            return RunnerTest(location, name, Verdict.PASSED, failed_before=1)
    verdict = _VERDICTS.get(get_text(test, "outcome"), Verdict.ERROR)
    return RunnerTest(location, name, verdict, next(filter(None, crashes), ""))


READER: Final = RunnerReader("pytest-json-report", _recognizes, _read)
