"""Reader for pytest-json-report (`pytest_jsonreport/plugin.py`)."""

from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text

_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "xpassed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "skipped": Verdict.SKIPPED,
    "xfailed": Verdict.SKIPPED,
}
_EXITS: Final = {
    2: "was interrupted",
    3: "had an internal error",
    4: "was called with invalid arguments",
}
_CLEAN_EXITS: Final = (0, 5)
"""Exit code 5 means that no tests were collected, which is inconclusive."""
_STAGES: Final = ("setup", "call", "teardown")


def _recognizes(document: Json) -> bool:
    return {"exitcode", "summary", "created"} <= as_mapping(document).keys()


def _read(document: Json) -> Ran:
    report = as_mapping(document)
    tests = [_test(test) for test in objects(report.get("tests"))]
    exit_reason = _EXITS.get(int(number(report.get("exitcode")) or 0))
    failure = f"pytest {exit_reason}." if exit_reason else ""
    declared_total = number(as_mapping(report.get("summary")).get("total")) or 0
    if not failure and declared_total > len(tests):
        failure = "The report omits its tests. Generate it without --json-report-omit=tests."
    seconds = number(report.get("duration")) or 0
    ended_at = number(report.get("created")) or 0
    started_at = datetime.fromtimestamp(max(0, min(ended_at - seconds, 2**32)), UTC).isoformat()
    return Ran(
        tests,
        began=started_at,
        seconds=seconds,
        failure=failure,
        says_failed=report.get("exitcode") not in _CLEAN_EXITS
        or any(
            number(as_mapping(report.get("summary")).get(total)) for total in ("failed", "error")
        ),
        records_retries=True,
        holds_secrets=True,
    )


def _test(test: Facts) -> Test:
    location, _, name = text(test, "nodeid").partition("::")
    crashes = [text(test, step, "crash", "message") for step in _STAGES]
    if test.get("outcome") == "rerun":
        # pytest-rerunfailures: the outcome is the first attempt's, the stages are the last attempt's.
        stages = {text(test, stage, "outcome") for stage in _STAGES if stage in test}
        if "call" in test and stages == {"passed"}:
            return Test(location, name, Verdict.PASSED, failed_before=1)
    verdict = _VERDICTS.get(text(test, "outcome"), Verdict.ERROR)
    return Test(location, name, verdict, next(filter(None, crashes), ""))


READER: Final = Runner("pytest-json-report", _recognizes, _read)
