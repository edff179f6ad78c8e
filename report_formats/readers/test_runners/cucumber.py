"""Reader for Cucumber JSON (`cucumber/cucumber-json-schema`) and Behave (`behave/formatter/json.py`)."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from common.canonical import Json
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.junit.summary import Verdict
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport, RunnerTest

_NANOSECONDS_PER_SECOND: Final = 1e9
# An `undefined` step counts as a failure, as it does in Cucumber 7 and later.
_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "ambiguous": Verdict.FAILED,
    "undefined": Verdict.FAILED,
    "pending": Verdict.FAILED,
    "untested": Verdict.SKIPPED,
    "skipped": Verdict.SKIPPED,
}


def _recognizes(document: Json) -> bool:
    features = list(iter_objects(document))
    return bool(features) and all({"keyword", "name"} <= feature.keys() for feature in features)


def _read(document: Json) -> RunnerReport:
    features = list(iter_objects(document))
    steps = [
        step
        for feature in features
        for scenario in iter_objects(feature.get("elements"))
        for step in _get_steps(scenario)
    ]
    duration = sum(to_float(_get_result(step).get("duration")) or 0 for step in steps)
    is_behave = any("location" in feature for feature in features)
    return RunnerReport(
        [test for feature in features for test in _iter_scenarios(feature)],
        seconds=duration if is_behave else duration / _NANOSECONDS_PER_SECOND,
        # When a hook fails, Behave marks the feature or scenario but no step.
        reports_failure=any(
            get_text(part, "status") in {"failed", "error", "hook_error"}
            for feature in features
            for part in (feature, *iter_objects(feature.get("elements")))
        ),
    )


def _iter_scenarios(feature: Facts) -> Iterator[RunnerTest]:
    """Yield the scenarios. A background's steps count toward the scenario that follows it."""
    location, background_steps = get_text(feature, "name"), list[Facts]()
    file = get_text(feature, "uri") or get_text(feature, "location").rpartition(":")[0]
    for element in iter_objects(feature.get("elements")):
        if get_text(element, "type") == "background":
            background_steps = _get_steps(element)
            continue
        yield replace(
            _build_test(
                location, get_text(element, "name"), [*background_steps, *_get_steps(element)]
            ),
            file=file,
        )
        background_steps = []


def _build_test(location: str, name: str, steps: list[Facts]) -> RunnerTest:
    results = [(_get_verdict(step), step) for step in steps]
    failure = next((pair for pair in results if pair[0].is_failure), None)
    if failure:
        return RunnerTest(location, name, failure[0], _format_error(failure[1]))
    skipped = not results or any(verdict == Verdict.SKIPPED for verdict, _ in results)
    return RunnerTest(location, name, Verdict.SKIPPED if skipped else Verdict.PASSED)


def _get_steps(scenario: Facts) -> list[Facts]:
    return [
        step for part in ("before", "steps", "after") for step in iter_objects(scenario.get(part))
    ]


def _get_result(step: Facts) -> Facts:
    result = step.get("result")
    return result if isinstance(result, dict) else {}


def _get_verdict(step: Facts) -> Verdict:
    # Behave writes no result for steps that did not run.
    status = get_text(_get_result(step), "status") or "untested"
    return _VERDICTS.get(status, Verdict.ERROR)


def _format_error(step: Facts) -> str:
    error = _get_result(step).get("error_message")
    message = error if isinstance(error, str) else " ".join(get_text_list(error))
    return message or f"{get_text(step, 'name')}: {get_text(_get_result(step), 'status')}"


READER: Final = RunnerReader("Cucumber and Behave", _recognizes, _read)
