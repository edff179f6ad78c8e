"""Parser for pass/fail model tests from Giskard, deepchecks and promptfoo.

Sources: `Giskard-AI/giskard` suite.py, `deepchecks/deepchecks` serialization, `promptfoo/promptfoo`
types.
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
        {"result", "metric_value"} <= as_mapping(test).keys() for test in tests.values()
    )


def _giskard(document: Json) -> Iterator[_Check]:
    for name, result in as_mapping(document).items():
        passed = text(result, "result") == "Passed"
        value = number(as_mapping(result).get("metric_value"))
        yield _Check(name, "passed" if passed else "failed", value)


def _is_deepchecks(document: Json) -> bool:
    return as_mapping(document).get("type") == "SuiteResult"


def _deepchecks(document: Json) -> Iterator[_Check]:
    """Yield one result per condition. A check without conditions has no verdict."""
    for result in objects(as_mapping(document).get("results")):
        if result.get("type") == "CheckFailure":
            yield _Check(text(result, "header"), "errors", message=text(result, "exception"))
        for condition in objects(result.get("conditions_results")):
            verdict = _OF_DEEPCHECKS.get(text(condition, "Status"), "errors")
            name = f"{text(result, 'header')}: {text(condition, 'Condition')}"
            yield _Check(name, verdict, message=text(condition, "More Info"))


def _is_promptfoo(document: Json) -> bool:
    report = as_mapping(document)
    return "evalId" in report and "prompts" in as_mapping(report.get("results"))


def _promptfoo(document: Json) -> Iterator[_Check]:
    """Yield results from the counts only, because the details quote prompts and responses."""
    for prompt in objects(as_mapping(as_mapping(document).get("results")).get("prompts")):
        metrics = as_mapping(prompt.get("metrics"))
        name = f"{text(prompt, 'provider')} {text(prompt, 'label')}".strip()
        for label, verdict in (("Pass", "passed"), ("Fail", "failed"), ("Error", "errors")):
            for _ in range(min(100_000, int(number(metrics.get(f"test{label}Count")) or 0))):
                yield _Check(name, verdict)


_TOOLS: Final[
    tuple[tuple[str, Callable[[Json], bool], Callable[[Json], Iterator[_Check]]], ...]
] = (
    ("Giskard", _is_giskard, _giskard),
    ("deepchecks", _is_deepchecks, _deepchecks),
    ("promptfoo", _is_promptfoo, _promptfoo),
)


class ModelTests(Kind):
    """The `model_tests` evidence kind: pass/fail checks of a model."""

    kind = "model_tests"
    version = "1"
    title = "Model tests"
    report = "model test report"
    hint = "Model tests: Giskard, deepchecks or promptfoo"
    facts = {
        "passed": "number of passed checks",
        "failed": "number of failed checks",
        "warned": "number of warnings",
        "errors": "number of checks that could not run",
        "values": "measured values by check name",
        "failures": "the first 50 failures",
    }
    presets = (Preset("model-tests", "All model tests passed", "evidence.failed == 0"),)
    first_facts = _COUNTS
    facts_for_rules = ("values",)
    lists_failures = True

    def looks_like(self, look: Look) -> bool:
        return any(recognizes(look.document) for _, recognizes, _ in _TOOLS)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        readers = [(tool, read) for tool, recognizes, read in _TOOLS if recognizes(document)]
        if not readers:
            raise EvidenceRejected(f"The report format is not supported. {self.hint}.")
        tool, read = readers[0]
        checks = list(read(document))
        facts = _facts(checks)
        outcome, summary = _judged(facts)
        # deepchecks and promptfoo reports can contain personal data or harmful text.
        return Parsed(
            outcome,
            facts,
            f"{tool}: {summary}",
            tool,
            holds_secrets=tool != "Giskard",
            tools=(tool,),
            subjects={check.name for check in checks},
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = summed(reports, _COUNTS)
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:_FAILURES]
        values: Mapping[str, Json] = {
            name: value
            for report in reports
            for name, value in as_mapping(report.facts["values"]).items()
        }
        facts["values"] = dict(list(values.items())[:_VALUES])
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _facts(checks: Sequence[_Check]) -> dict[str, Json]:
    counts = Counter(check.verdict for check in checks)
    failures = dict.fromkeys(check for check in checks if check.verdict in {"failed", "errors"})
    return {
        **{name: counts[name] for name in _COUNTS},
        "values": {
            clip(check.name, 200): check.value
            for check in checks[:_VALUES]
            if check.value is not None
        },
        "failures": [
            {"name": clip(result.name, 200), "message": clip(result.message, 500)}
            for result in list(failures)[:_FAILURES]
        ],
    }


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    summary = ", ".join(f"{facts[name]} {name}" for name in _COUNTS if facts[name])
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{summary}."
    if facts["failed"]:
        return EvidenceOutcome.FAIL, f"{summary}."
    if facts["passed"] or facts["warned"]:
        return EvidenceOutcome.PASS, f"{summary}."
    return EvidenceOutcome.INCONCLUSIVE, "no check produced a result."
