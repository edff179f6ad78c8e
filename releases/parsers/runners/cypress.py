"""Readers for mochawesome reports (`src/mochawesome.js`) and the result of `cypress.run()`."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text, texts

_DEEPEST: Final = 64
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


def _read(document: Json) -> Ran:
    report = as_mapping(document)
    stats = as_mapping(report.get("stats"))
    return Ran(
        [
            replace(test, file=text(suite, "file"))
            for suite in objects(report.get("results"))
            for test in _tests(suite, "", _DEEPEST)
        ],
        # `other` counts failed hooks.
        says_failed=any(number(stats.get(total)) for total in ("failures", "other")),
        began=text(stats, "start"),
        seconds=(number(stats.get("duration")) or 0) / 1000,
    )


def _tests(suite: Facts, parent_path: str, levels: int) -> Iterator[Test]:
    location = " > ".join(filter(None, (parent_path, text(suite, "title")))) or text(suite, "file")
    for test in objects(suite.get("tests")):
        verdict = _VERDICTS.get(text(test, "state"), Verdict.ERROR)
        if test.get("pending") is True:
            verdict = Verdict.SKIPPED
        yield Test(location, text(test, "title"), verdict, text(test, "err", "message"))
    for child in objects(suite.get("suites")) if levels else ():
        yield from _tests(child, location, levels - 1)


def _is_of_module(document: Json) -> bool:
    report = as_mapping(document)
    return {"totalTests", "runs"} <= report.keys() or (
        report.get("status") == "failed" and {"failures", "message"} <= report.keys()
    )


def _read_of_module(document: Json) -> Ran:
    report = as_mapping(document)
    tests = [
        Test(
            text(run, "spec", "name"),
            " > ".join(texts(test.get("title"))),
            _VERDICTS.get(text(test, "state"), Verdict.ERROR),
            text(test, "displayError"),
            max(0, len(as_list(test.get("attempts"))) - 1) if test.get("state") == "passed" else 0,
        )
        for run in objects(report.get("runs"))
        for test in objects(run.get("tests"))
    ]
    failure = "" if "runs" in report else f"Cypress did not run: {text(report, 'message')}"
    seconds = (number(report.get("totalDuration")) or 0) / 1000
    return Ran(
        tests,
        began=text(report, "startedTestsAt"),
        seconds=seconds,
        failure=failure,
        says_failed=bool(number(report.get("totalFailed")))
        or any(run.get("error") for run in objects(report.get("runs"))),
        records_retries=True,
    )


READER: Final = Runner("Mochawesome (Cypress, Mocha)", _is_mochawesome, _read)
READER_OF_MODULE: Final = Runner("Cypress", _is_of_module, _read_of_module)
