"""The `json` of Cucumber (`cucumber/cucumber-json-schema`) and of Behave (`behave/formatter/json.py`)."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from common.canonical import Json
from releases.parsers.junit_tally import Verdict
from releases.parsers.port import Facts
from releases.parsers.runners.port import Ran, Runner, Test
from releases.parsers.values import number, objects, text, texts

_NANOSECONDS: Final = 1e9
#: A step that nobody has written (`undefined`) fails the run since Cucumber 7, and so it does here.
_VERDICTS: Final = {
    "passed": Verdict.PASSED,
    "failed": Verdict.FAILED,
    "ambiguous": Verdict.FAILED,
    "undefined": Verdict.FAILED,
    "pending": Verdict.FAILED,
    "untested": Verdict.SKIPPED,
    "skipped": Verdict.SKIPPED,
}


def _recognises(document: Json) -> bool:
    features = list(objects(document))
    return bool(features) and all({"keyword", "name"} <= each.keys() for each in features)


def _read(document: Json) -> Ran:
    features = list(objects(document))
    steps = [
        step for each in features for one in objects(each.get("elements")) for step in _steps(one)
    ]
    spent = sum(number(_result(step).get("duration")) or 0 for step in steps)
    is_behave = any("location" in each for each in features)
    return Ran(
        [test for each in features for test in _scenarios(each)],
        seconds=spent if is_behave else spent / _NANOSECONDS,
        # Behave marks features and scenarios whose hooks failed, and no step.
        says_failed=any(
            text(part, "status") in {"failed", "error", "hook_error"}
            for feature in features
            for part in (feature, *objects(feature.get("elements")))
        ),
    )


def _scenarios(feature: Facts) -> Iterator[Test]:
    """Yield the scenarios; a background has no verdict of its own, and its steps belong to the next one."""
    place, before = text(feature, "name"), list[Facts]()
    file = text(feature, "uri") or text(feature, "location").rpartition(":")[0]
    for each in objects(feature.get("elements")):
        if text(each, "type") == "background":
            before = _steps(each)
            continue
        yield replace(_test(place, text(each, "name"), [*before, *_steps(each)]), file=file)
        before = []


def _test(place: str, name: str, steps: list[Facts]) -> Test:
    ended = [(_verdict(step), step) for step in steps]
    bad = next((pair for pair in ended if pair[0].is_bad), None)
    if bad:
        return Test(place, name, bad[0], _why(bad[1]))
    skipped = not ended or any(verdict == Verdict.SKIPPED for verdict, _ in ended)
    return Test(place, name, Verdict.SKIPPED if skipped else Verdict.PASSED)


def _steps(scenario: Facts) -> list[Facts]:
    return [step for part in ("before", "steps", "after") for step in objects(scenario.get(part))]


def _result(step: Facts) -> Facts:
    found = step.get("result")
    return found if isinstance(found, dict) else {}


def _verdict(step: Facts) -> Verdict:
    # Behave writes no result for steps that did not run.
    status = text(_result(step), "status") or "untested"
    return _VERDICTS.get(status, Verdict.ERROR)


def _why(step: Facts) -> str:
    said = _result(step).get("error_message")
    words = said if isinstance(said, str) else " ".join(texts(said))
    return words or f"{text(step, 'name')}: {text(_result(step), 'status')}"


READER: Final = Runner("Cucumber and Behave", _recognises, _read)
