"""Reader for Playwright's `--reporter=json` (`types/testReporter.d.ts`, `reporters/json.ts`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

_MAX_DEPTH: Final = 64
_VERDICTS: Final = {
    "expected": Verdict.PASSED,
    "flaky": Verdict.PASSED,
    "unexpected": Verdict.FAILED,
    "skipped": Verdict.SKIPPED,
}


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return {"config", "suites"} <= report.keys() and "errors" in report


def _read(document: Json) -> RunnerReport:
    report = as_mapping(document)
    stats = as_mapping(report.get("stats"))
    errors = list(iter_objects(report.get("errors")))
    error_message = get_text(errors[0], "message") if errors else ""
    return RunnerReport(
        [
            test
            for suite in iter_objects(report.get("suites"))
            for test in _iter_tests(suite, "", _MAX_DEPTH)
        ],
        started_at=get_text(stats, "startTime"),
        seconds=(to_float(stats.get("duration")) or 0) / 1000,
        failure=f"Playwright could not run all tests: {error_message or 'no reason given'}"
        if errors
        else "",
        reports_failure=bool(to_float(stats.get("unexpected"))),
        records_retries=True,
        holds_secrets=True,
    )


def _iter_tests(suite: Facts, parent_path: str, levels: int) -> Iterator[RunnerTest]:
    location = " > ".join(filter(None, (parent_path, get_text(suite, "title"))))
    for spec in iter_objects(suite.get("specs")):
        for test in iter_objects(spec.get("tests")):
            results = list(iter_objects(test.get("results")))
            status = get_text(test, "status")
            if results and results[-1].get("status") == "interrupted":
                status = "interrupted"  # Playwright reports these as skipped
            name = f"{get_text(spec, 'title')} {get_text(test, 'projectName')}".strip()
            yield RunnerTest(
                location,
                name,
                _VERDICTS.get(status, Verdict.ERROR),
                next((get_text(result, "error", "message") for result in reversed(results)), ""),
                len(results) - 1 if status == "flaky" else 0,
            )
    for child in iter_objects(as_list(suite.get("suites"))) if levels else ():
        yield from _iter_tests(child, location, levels - 1)


READER: Final = RunnerReader("Playwright", _recognizes, _read)
