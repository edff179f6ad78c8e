"""Reader for Playwright's `--reporter=json` (`types/testReporter.d.ts`, `reporters/json.ts`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text

_DEEPEST: Final = 64
_VERDICTS: Final = {
    "expected": Verdict.PASSED,
    "flaky": Verdict.PASSED,
    "unexpected": Verdict.FAILED,
    "skipped": Verdict.SKIPPED,
}


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return {"config", "suites"} <= report.keys() and "errors" in report


def _read(document: Json) -> Ran:
    report = as_mapping(document)
    stats = as_mapping(report.get("stats"))
    errors = list(objects(report.get("errors")))
    error_message = text(errors[0], "message") if errors else ""
    return Ran(
        [test for suite in objects(report.get("suites")) for test in _tests(suite, "", _DEEPEST)],
        began=text(stats, "startTime"),
        seconds=(number(stats.get("duration")) or 0) / 1000,
        failure=f"Playwright could not run all tests: {error_message or 'no reason given'}"
        if errors
        else "",
        says_failed=bool(number(stats.get("unexpected"))),
        records_retries=True,
        holds_secrets=True,
    )


def _tests(suite: Facts, parent_path: str, levels: int) -> Iterator[Test]:
    location = " > ".join(filter(None, (parent_path, text(suite, "title"))))
    for spec in objects(suite.get("specs")):
        for test in objects(spec.get("tests")):
            results = list(objects(test.get("results")))
            status = text(test, "status")
            if results and results[-1].get("status") == "interrupted":
                status = "interrupted"  # Playwright reports these as skipped
            name = f"{text(spec, 'title')} {text(test, 'projectName')}".strip()
            yield Test(
                location,
                name,
                _VERDICTS.get(status, Verdict.ERROR),
                next((text(result, "error", "message") for result in reversed(results)), ""),
                len(results) - 1 if status == "flaky" else 0,
            )
    for child in objects(as_list(suite.get("suites"))) if levels else ():
        yield from _tests(child, location, levels - 1)


READER: Final = Runner("Playwright", _recognizes, _read)
