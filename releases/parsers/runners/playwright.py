"""Playwright: `--reporter=json` (`packages/playwright/types/testReporter.d.ts`, `reporters/json.ts`)."""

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


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return {"config", "suites"} <= members.keys() and "errors" in members


def _read(document: Json) -> Ran:
    members = as_mapping(document)
    stats = as_mapping(members.get("stats"))
    errors = list(objects(members.get("errors")))
    said = text(errors[0], "message") if errors else ""
    return Ran(
        [test for suite in objects(members.get("suites")) for test in _tests(suite, "", _DEEPEST)],
        began=text(stats, "startTime"),
        seconds=(number(stats.get("duration")) or 0) / 1000,
        failure=f"Playwright could not run everything: {said or 'it does not say why'}"
        if errors
        else "",
        says_failed=bool(number(stats.get("unexpected"))),
        records_retries=True,
        holds_secrets=True,
    )


def _tests(suite: Facts, above: str, levels: int) -> Iterator[Test]:
    place = " > ".join(filter(None, (above, text(suite, "title"))))
    for spec in objects(suite.get("specs")):
        for test in objects(spec.get("tests")):
            results = list(objects(test.get("results")))
            status = text(test, "status")
            if results and results[-1].get("status") == "interrupted":
                status = "interrupted"  # Playwright files it under skipped
            name = f"{text(spec, 'title')} {text(test, 'projectName')}".strip()
            yield Test(
                place,
                name,
                _VERDICTS.get(status, Verdict.ERROR),
                next((text(each, "error", "message") for each in reversed(results)), ""),
                len(results) - 1 if status == "flaky" else 0,
            )
    for inner in objects(as_list(suite.get("suites"))) if levels else ():
        yield from _tests(inner, place, levels - 1)


READER: Final = Runner("Playwright", _recognises, _read)
