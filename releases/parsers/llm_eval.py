"""Parser for lm-evaluation-harness results (`lm_eval/loggers/evaluation_tracker.py`)."""

from collections.abc import Iterator, Mapping, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import number, text

LARGEST: Final = 16 * 1024 * 1024
_TASKS: Final = 500
_ERROR: Final = "_stderr"


class LlmEvaluation(Kind):
    """The `llm_eval` evidence kind: a language model's benchmark scores."""

    kind = "llm_eval"
    version = "2"
    title = "LLM benchmarks"
    report = "benchmark report"
    hint = "LLM benchmarks: lm-evaluation-harness results"
    facts = {
        "tasks": "scores by task and metric",
        "stderr": "standard errors by task and metric",
        "samples": "number of samples by task",
        "limited": "whether only a subset of the samples was evaluated",
        "shots": "number of few-shot examples by task",
        "versions": "version of each task",
        "model": "the model name",
    }
    first_facts = ("model", "limited")
    facts_for_rules = ("stderr", "samples", "shots", "versions")

    def looks_like(self, look: Look) -> bool:
        return {"results", "versions", "n-shot"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not {"results", "versions"} <= report.keys():
            raise EvidenceRejected(
                "The file is not an lm-evaluation-harness results file. Upload results_….json, "
                "not the samples."
            )
        results = {name: as_mapping(entry) for name, entry in as_mapping(report["results"]).items()}
        if len(results) > _TASKS:
            raise EvidenceRejected(f"The report has more than {_TASKS} tasks.")
        values = {name: dict(_values(entry)) for name, entry in results.items()}
        samples = {
            name: as_mapping(entry) for name, entry in as_mapping(report.get("n-samples")).items()
        }
        limited = as_mapping(report.get("config")).get("limit") is not None or any(
            (number(sample.get("effective")) or 0) < (number(sample.get("original")) or 0)
            for sample in samples.values()
        )
        tasks = {name: _without(entry, is_error=True) for name, entry in values.items()}
        facts: dict[str, Json] = {
            "tasks": {name: entry for name, entry in tasks.items() if entry},
            "stderr": {name: _without(entry, is_error=False) for name, entry in values.items()},
            "samples": _numbers(
                {name: counts.get("effective") for name, counts in samples.items()}
            ),
            "limited": limited,
            "shots": _numbers(as_mapping(report.get("n-shot"))),
            "versions": _numbers(as_mapping(report["versions"])),
        }
        model = text(report, "model_name") or text(report, "config", "model")
        if model:
            facts["model"] = clip(model, 200)
        outcome, summary = _judged(facts)
        return Parsed(outcome, facts, summary, clip(model, 200))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the task names."""
        return frozenset(as_mapping(facts["tasks"]))


def _values(task: Facts) -> Iterator[tuple[str, float]]:
    """Yield a task's metrics, appending the filter name unless it is `none`.

    `acc,none` becomes `acc`; `exact_match,strict-match` becomes `exact_match_strict_match`.
    """
    for name, value in task.items():
        metric, comma, filter_name = name.partition(",")
        score = None if isinstance(value, str) else number(value)
        if comma and score is not None:
            suffix = "" if filter_name == "none" else f"_{filter_name.replace('-', '_')}"
            yield f"{metric}{suffix}", score


def _without(values: Mapping[str, float], *, is_error: bool) -> dict[str, Json]:
    return {
        name.replace(_ERROR, ""): value
        for name, value in values.items()
        if (_ERROR in name) is not is_error
    }


def _numbers(values: Facts) -> dict[str, Json]:
    parsed = {name: number(value) for name, value in values.items()}
    return {name: value for name, value in parsed.items() if value is not None}


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    tasks: Sequence[str] = list(as_mapping(facts["tasks"]))
    if not tasks:
        return EvidenceOutcome.INCONCLUSIVE, "The report contains no scores."
    task_list = f"{', '.join(tasks[:5])}{' and others' if len(tasks) > 5 else ''}"  # noqa: PLR2004 -- a few
    if facts["limited"]:
        summary = (
            f"Only a subset of the samples was evaluated for {task_list}. Run the full benchmark."
        )
        return EvidenceOutcome.INCONCLUSIVE, clip(summary, 400)
    return EvidenceOutcome.PASS, clip(f"Evaluated: {task_list}.", 400)
