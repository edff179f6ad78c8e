"""Reader for Cucumber JSON (`cucumber/cucumber-json-schema`) and Behave (`behave/formatter/json.py`)."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text, texts

_NANOSECONDS: Final = 1e9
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
    features = list(objects(document))
    return bool(features) and all({"keyword", "name"} <= feature.keys() for feature in features)


def _read(document: Json) -> Ran:
    features = list(objects(document))
    steps = [
        step
        for feature in features
        for scenario in objects(feature.get("elements"))
        for step in _steps(scenario)
    ]
    duration = sum(number(_result(step).get("duration")) or 0 for step in steps)
    is_behave = any("location" in feature for feature in features)
    return Ran(
        [test for feature in features for test in _scenarios(feature)],
        seconds=duration if is_behave else duration / _NANOSECONDS,
        # When a hook fails, Behave marks the feature or scenario but no step.
        says_failed=any(
            text(part, "status") in {"failed", "error", "hook_error"}
            for feature in features
            for part in (feature, *objects(feature.get("elements")))
        ),
    )


def _scenarios(feature: Facts) -> Iterator[Test]:
    """Yield the scenarios. A background's steps count toward the scenario that follows it."""
    location, background_steps = text(feature, "name"), list[Facts]()
    file = text(feature, "uri") or text(feature, "location").rpartition(":")[0]
    for element in objects(feature.get("elements")):
        if text(element, "type") == "background":
            background_steps = _steps(element)
            continue
        yield replace(
            _test(location, text(element, "name"), [*background_steps, *_steps(element)]), file=file
        )
        background_steps = []


def _test(location: str, name: str, steps: list[Facts]) -> Test:
    results = [(_verdict(step), step) for step in steps]
    failure = next((pair for pair in results if pair[0].is_bad), None)
    if failure:
        return Test(location, name, failure[0], _why(failure[1]))
    skipped = not results or any(verdict == Verdict.SKIPPED for verdict, _ in results)
    return Test(location, name, Verdict.SKIPPED if skipped else Verdict.PASSED)


def _steps(scenario: Facts) -> list[Facts]:
    return [step for part in ("before", "steps", "after") for step in objects(scenario.get(part))]


def _result(step: Facts) -> Facts:
    result = step.get("result")
    return result if isinstance(result, dict) else {}


def _verdict(step: Facts) -> Verdict:
    # Behave writes no result for steps that did not run.
    status = text(_result(step), "status") or "untested"
    return _VERDICTS.get(status, Verdict.ERROR)


def _why(step: Facts) -> str:
    error = _result(step).get("error_message")
    message = error if isinstance(error, str) else " ".join(texts(error))
    return message or f"{text(step, 'name')}: {text(_result(step), 'status')}"


READER: Final = Runner("Cucumber and Behave", _recognizes, _read)
