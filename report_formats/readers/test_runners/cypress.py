"""Readers for mochawesome reports (`src/mochawesome.js`) and the result of `cypress.run()`."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

_MAX_DEPTH: Final = 64
# In Mocha, `pending` means intentionally skipped. `skipped` means that a hook failed, which is an
# error.
_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "pending": Verdict.SKIPPED,
}


def _is_mochawesome(document: Json) -> bool:
    report = as_mapping(document)
    return {"stats", "results"} <= report.keys() and "passes" in as_mapping(report["stats"])


def _read(document: Json) -> RunnerReport:
    report = as_mapping(document)
    stats = as_mapping(report.get("stats"))
    return RunnerReport(
        [
            replace(test, file=get_text(suite, "file"))
            for suite in iter_objects(report.get("results"))
            for test in _iter_tests(suite, "", _MAX_DEPTH)
        ],
        # `other` counts failed hooks.
        reports_failure=any(to_float(stats.get(total)) for total in ("failures", "other")),
        started_at=get_text(stats, "start"),
        seconds=(to_float(stats.get("duration")) or 0) / 1000,
    )


def _iter_tests(suite: Facts, parent_path: str, levels: int) -> Iterator[RunnerTest]:
    location = " > ".join(filter(None, (parent_path, get_text(suite, "title")))) or get_text(
        suite, "file"
    )
    for test in iter_objects(suite.get("tests")):
        verdict = _VERDICTS.get(get_text(test, "state"), Verdict.ERROR)
        if test.get("pending") is True:
            verdict = Verdict.SKIPPED
        yield RunnerTest(
            location, get_text(test, "title"), verdict, get_text(test, "err", "message")
        )
    for child in iter_objects(suite.get("suites")) if levels else ():
        yield from _iter_tests(child, location, levels - 1)


def _is_module_api_result(document: Json) -> bool:
    report = as_mapping(document)
    return {"totalTests", "runs"} <= report.keys() or (
        report.get("status") == "failed" and {"failures", "message"} <= report.keys()
    )


def _read_module_api_result(document: Json) -> RunnerReport:
    report = as_mapping(document)
    tests = [
        RunnerTest(
            get_text(run, "spec", "name"),
            " > ".join(get_text_list(test.get("title"))),
            _VERDICTS.get(get_text(test, "state"), Verdict.ERROR),
            get_text(test, "displayError"),
            max(0, len(as_list(test.get("attempts"))) - 1) if test.get("state") == "passed" else 0,
        )
        for run in iter_objects(report.get("runs"))
        for test in iter_objects(run.get("tests"))
    ]
    failure = "" if "runs" in report else f"Cypress did not run: {get_text(report, 'message')}"
    seconds = (to_float(report.get("totalDuration")) or 0) / 1000
    return RunnerReport(
        tests,
        started_at=get_text(report, "startedTestsAt"),
        seconds=seconds,
        failure=failure,
        reports_failure=bool(to_float(report.get("totalFailed")))
        or any(run.get("error") for run in iter_objects(report.get("runs"))),
        records_retries=True,
        platform=parse_platform(get_text(document, "osName")),
    )


READER: Final = RunnerReader("Mochawesome (Cypress, Mocha)", _is_mochawesome, _read)
MODULE_API_READER: Final = RunnerReader("Cypress", _is_module_api_result, _read_module_api_result)
