"""Parser for pass/fail model tests from Giskard, deepchecks and promptfoo.

Sources: `Giskard-AI/giskard` suite.py, `deepchecks/deepchecks` serialization, `promptfoo/promptfoo`
types.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import BinaryIO, Final, NamedTuple

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import (
    AdverseFact,
    Kind,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_LISTED_FAILURES: Final = 50
_MAX_LISTED_VALUES: Final = 500
_COUNT_FACTS: Final = ("passed", "failed", "warned", "errors")
_DEEPCHECKS_VERDICTS: Final = {"PASS": "passed", "FAIL": "failed", "WARN": "warned"}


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


def _read_giskard(document: Json) -> Iterator[_Check]:
    for name, result in as_mapping(document).items():
        passed = get_text(result, "result") == "Passed"
        value = to_float(as_mapping(result).get("metric_value"))
        yield _Check(name, "passed" if passed else "failed", value)


def _is_deepchecks(document: Json) -> bool:
    return as_mapping(document).get("type") == "SuiteResult"


def _read_deepchecks(document: Json) -> Iterator[_Check]:
    """Yield one result per condition. A check without conditions has no verdict."""
    for result in iter_objects(as_mapping(document).get("results")):
        if result.get("type") == "CheckFailure":
            yield _Check(
                get_text(result, "header"), "errors", message=get_text(result, "exception")
            )
        for condition in iter_objects(result.get("conditions_results")):
            verdict = _DEEPCHECKS_VERDICTS.get(get_text(condition, "Status"), "errors")
            name = f"{get_text(result, 'header')}: {get_text(condition, 'Condition')}"
            yield _Check(name, verdict, message=get_text(condition, "More Info"))


def _is_promptfoo(document: Json) -> bool:
    report = as_mapping(document)
    return "evalId" in report and "prompts" in as_mapping(report.get("results"))


def _read_promptfoo(document: Json) -> Iterator[_Check]:
    """Yield results from the counts only, because the details quote prompts and responses."""
    for prompt in iter_objects(as_mapping(as_mapping(document).get("results")).get("prompts")):
        metrics = as_mapping(prompt.get("metrics"))
        name = f"{get_text(prompt, 'provider')} {get_text(prompt, 'label')}".strip()
        for label, verdict in (("Pass", "passed"), ("Fail", "failed"), ("Error", "errors")):
            for _ in range(min(100_000, int(to_float(metrics.get(f"test{label}Count")) or 0))):
                yield _Check(name, verdict)


_TOOLS: Final[
    tuple[tuple[str, Callable[[Json], bool], Callable[[Json], Iterator[_Check]]], ...]
] = (
    ("Giskard", _is_giskard, _read_giskard),
    ("deepchecks", _is_deepchecks, _read_deepchecks),
    ("promptfoo", _is_promptfoo, _read_promptfoo),
)


class ModelTests(Kind):
    """The `model_tests` evidence kind: pass/fail checks of a model."""

    kind = "model_tests"
    is_test = True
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
        "scores": "for an evaluation from MLflow, its values as text",
        "criteria": "for an evaluation from MLflow, its quality criteria",
        "dataset": "for an evaluation from MLflow, the dataset's name",
    }
    problem_nouns = {
        "failed": ("failed model test", "failed model tests"),
        "errors": ("model test could not run", "model tests could not run"),
    }
    next_step = "Fix the model"
    presets = (Preset("model-tests", "All model tests passed", "evidence.failed == 0"),)
    first_facts = ("scores", "criteria", "dataset", *_COUNT_FACTS)
    facts_for_rules = ("values", "run")
    lists_failures = True
    adverse_facts = (AdverseFact("warned", "Checks with a warning"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return any(recognizes(look.document) for _, recognizes, _ in _TOOLS)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        readers = [(tool, read) for tool, recognizes, read in _TOOLS if recognizes(document)]
        if not readers:
            raise EvidenceRejected(f"The report format is not supported. {self.hint}.")
        tool, read = readers[0]
        checks = list(read(document))
        facts = _build_facts(checks)
        outcome, summary = _evaluate_outcome(facts)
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
        facts = sum_facts(reports, _COUNT_FACTS)
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:_MAX_LISTED_FAILURES]
        values: Mapping[str, Json] = {
            name: value
            for report in reports
            for name, value in as_mapping(report.facts["values"]).items()
        }
        facts["values"] = dict(list(values.items())[:_MAX_LISTED_VALUES])
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]


def _build_facts(checks: Sequence[_Check]) -> dict[str, Json]:
    counts = Counter(check.verdict for check in checks)
    failures = dict.fromkeys(check for check in checks if check.verdict in {"failed", "errors"})
    return {
        **{name: counts[name] for name in _COUNT_FACTS},
        "values": {
            truncate_line(check.name, 200): check.value
            for check in checks[:_MAX_LISTED_VALUES]
            if check.value is not None
        },
        "failures": [
            {"name": truncate_line(result.name, 200), "message": truncate_line(result.message, 500)}
            for result in list(failures)[:_MAX_LISTED_FAILURES]
        ],
    }


def _evaluate_outcome(facts: Facts) -> tuple[EvidenceOutcome, str]:
    summary = ", ".join(f"{facts[name]} {name}" for name in _COUNT_FACTS if facts[name])
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{summary}."
    if facts["failed"]:
        return EvidenceOutcome.FAIL, f"{summary}."
    if facts["passed"] or facts["warned"]:
        return EvidenceOutcome.PASS, f"{summary}."
    return EvidenceOutcome.INCONCLUSIVE, "no check produced a result."
