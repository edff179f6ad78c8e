"""Tests of a model: checks that it passes or fails, rather than numbers.

Sources: `Giskard-AI/giskard` suite.py, `deepchecks/deepchecks` serialization, `promptfoo/promptfoo` types.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import BinaryIO, Final, NamedTuple

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_list, as_mapping, name_of_all, summaries, summed, worst
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import number, objects, text

LARGEST: Final = 16 * 1024 * 1024
_FAILURES: Final = 50
_VALUES: Final = 500
_COUNTS: Final = ("passed", "failed", "warned", "errors")
_OF_DEEPCHECKS: Final = {"PASS": "passed", "FAIL": "failed", "WARN": "warned"}


class _Check(NamedTuple):
    name: str
    verdict: str
    value: float | None = None
    message: str = ""


def _is_giskard(document: Json) -> bool:
    tests = as_mapping(document)
    return bool(tests) and all(
        {"result", "metric_value"} <= as_mapping(each).keys() for each in tests.values()
    )


def _giskard(document: Json) -> Iterator[_Check]:
    for name, each in as_mapping(document).items():
        passed = text(each, "result") == "Passed"
        value = number(as_mapping(each).get("metric_value"))
        yield _Check(name, "passed" if passed else "failed", value)


def _is_deepchecks(document: Json) -> bool:
    return as_mapping(document).get("type") == "SuiteResult"


def _deepchecks(document: Json) -> Iterator[_Check]:
    """A check without a condition decides nothing."""
    for each in objects(as_mapping(document).get("results")):
        if each.get("type") == "CheckFailure":
            yield _Check(text(each, "header"), "errors", message=text(each, "exception"))
        for condition in objects(each.get("conditions_results")):
            verdict = _OF_DEEPCHECKS.get(text(condition, "Status"), "errors")
            name = f"{text(each, 'header')}: {text(condition, 'Condition')}"
            yield _Check(name, verdict, message=text(condition, "More Info"))


def _is_promptfoo(document: Json) -> bool:
    members = as_mapping(document)
    return "evalId" in members and "prompts" in as_mapping(members.get("results"))


def _promptfoo(document: Json) -> Iterator[_Check]:
    """Only counts: its results quote what models were asked and answered."""
    for prompt in objects(as_mapping(as_mapping(document).get("results")).get("prompts")):
        metrics = as_mapping(prompt.get("metrics"))
        name = f"{text(prompt, 'provider')} {text(prompt, 'label')}".strip()
        for theirs, ours in (("Pass", "passed"), ("Fail", "failed"), ("Error", "errors")):
            for _ in range(min(100_000, int(number(metrics.get(f"test{theirs}Count")) or 0))):
                yield _Check(name, ours)


_TOOLS: Final[
    tuple[tuple[str, Callable[[Json], bool], Callable[[Json], Iterator[_Check]]], ...]
] = (
    ("Giskard", _is_giskard, _giskard),
    ("deepchecks", _is_deepchecks, _deepchecks),
    ("promptfoo", _is_promptfoo, _promptfoo),
)


class ModelTests(Kind):
    """Facts: passed, failed, warned, errors, values, failures (name, message)."""

    kind = "model_tests"
    version = "1"
    title = "Tests of a model"
    report = "report about tests of the model"
    hint = "Model tests: Giskard, deepchecks or promptfoo"
    facts = {
        "passed": "checks that held",
        "failed": "checks that did not",
        "warned": "warnings",
        "errors": "checks that could not run",
        "values": "numbers by the name of the check",
        "failures": "the first 50",
    }
    presets = (Preset("model-tests", "All tests of the model hold", "evidence.failed == 0"),)
    first_facts = _COUNTS
    facts_for_rules = ("values",)
    lists_failures = True

    def looks_like(self, look: Look) -> bool:
        """Return whether one of the tools writes so."""
        return any(recognises(look.document) for _, recognises, _ in _TOOLS)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the checks; raise EvidenceRejected for any other report."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        found = [(tool, read) for tool, recognises, read in _TOOLS if recognises(document)]
        if not found:
            raise EvidenceRejected(f"The report is of no tool that is known. {self.hint}.")
        tool, read = found[0]
        checks = list(read(document))
        facts = _facts(checks)
        outcome, said = _judged(facts)
        # Data of people and harmful texts stand in what these two write.
        return Parsed(
            outcome,
            facts,
            f"{tool}: {said}",
            tool,
            holds_secrets=tool != "Giskard",
            tools=(tool,),
            subjects={check.name for check in checks},
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum."""
        facts = summed(reports, _COUNTS)
        failures = [each for one in reports for each in as_list(one.facts["failures"])]
        facts["failures"] = failures[:_FAILURES]
        values: Mapping[str, Json] = {
            name: value
            for one in reports
            for name, value in as_mapping(one.facts["values"]).items()
        }
        facts["values"] = dict(list(values.items())[:_VALUES])
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _facts(checks: Sequence[_Check]) -> dict[str, Json]:
    counts = Counter(each.verdict for each in checks)
    bad = dict.fromkeys(each for each in checks if each.verdict in {"failed", "errors"})
    return {
        **{name: counts[name] for name in _COUNTS},
        "values": {
            clip(each.name, 200): each.value for each in checks[:_VALUES] if each.value is not None
        },
        "failures": [
            {"name": clip(each.name, 200), "message": clip(each.message, 500)}
            for each in list(bad)[:_FAILURES]
        ],
    }


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    said = ", ".join(f"{facts[name]} {name}" for name in _COUNTS if facts[name])
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{said}."
    if facts["failed"]:
        return EvidenceOutcome.FAIL, f"{said}."
    if facts["passed"] or facts["warned"]:
        return EvidenceOutcome.PASS, f"{said}."
    return EvidenceOutcome.INCONCLUSIVE, "nothing was decided."
