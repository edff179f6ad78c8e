"""Parser for lm-evaluation-harness results (`lm_eval/loggers/evaluation_tracker.py`)."""

from collections.abc import Iterator, Mapping, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import AdverseFact, Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_TASKS: Final = 500
_STDERR_SUFFIX: Final = "_stderr"


class LlmEvaluation(Kind):
    """The `llm_eval` evidence kind: a language model's benchmark scores."""

    kind = "llm_eval"
    is_test = True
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
    adverse_facts = (AdverseFact("limited", "Only a subset of the samples was evaluated"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return {"results", "versions", "n-shot"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if not {"results", "versions"} <= report.keys():
            raise EvidenceRejected(
                "The file is not an lm-evaluation-harness results file. Upload results_….json, "
                "not the samples."
            )
        results = {name: as_mapping(entry) for name, entry in as_mapping(report["results"]).items()}
        if len(results) > _MAX_TASKS:
            raise EvidenceRejected(f"The report has more than {_MAX_TASKS} tasks.")
        values = {name: dict(_iter_metrics(entry)) for name, entry in results.items()}
        samples = {
            name: as_mapping(entry) for name, entry in as_mapping(report.get("n-samples")).items()
        }
        limited = as_mapping(report.get("config")).get("limit") is not None or any(
            (to_float(sample.get("effective")) or 0) < (to_float(sample.get("original")) or 0)
            for sample in samples.values()
        )
        tasks = {name: _exclude_metrics(entry, is_error=True) for name, entry in values.items()}
        facts: dict[str, Json] = {
            "tasks": {name: entry for name, entry in tasks.items() if entry},
            "stderr": {
                name: _exclude_metrics(entry, is_error=False) for name, entry in values.items()
            },
            "samples": _keep_numbers(
                {name: counts.get("effective") for name, counts in samples.items()}
            ),
            "limited": limited,
            "shots": _keep_numbers(as_mapping(report.get("n-shot"))),
            "versions": _keep_numbers(as_mapping(report["versions"])),
        }
        model = get_text(report, "model_name") or get_text(report, "config", "model")
        if model:
            facts["model"] = truncate_line(model, 200)
        outcome, summary = _evaluate_outcome(facts)
        return Parsed(outcome, facts, summary, truncate_line(model, 200))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the task names."""
        return frozenset(as_mapping(facts["tasks"]))


def _iter_metrics(task: Facts) -> Iterator[tuple[str, float]]:
    """Yield a task's metrics, appending the filter name unless it is `none`.

    `acc,none` becomes `acc`; `exact_match,strict-match` becomes `exact_match_strict_match`.
    """
    for name, value in task.items():
        metric, comma, filter_name = name.partition(",")
        score = None if isinstance(value, str) else to_float(value)
        if comma and score is not None:
            suffix = "" if filter_name == "none" else f"_{filter_name.replace('-', '_')}"
            yield f"{metric}{suffix}", score


def _exclude_metrics(values: Mapping[str, float], *, is_error: bool) -> dict[str, Json]:
    return {
        name.replace(_STDERR_SUFFIX, ""): value
        for name, value in values.items()
        if (_STDERR_SUFFIX in name) is not is_error
    }


def _keep_numbers(values: Facts) -> dict[str, Json]:
    parsed = {name: to_float(value) for name, value in values.items()}
    return {name: value for name, value in parsed.items() if value is not None}


def _evaluate_outcome(facts: Facts) -> tuple[EvidenceOutcome, str]:
    tasks: Sequence[str] = list(as_mapping(facts["tasks"]))
    if not tasks:
        return EvidenceOutcome.INCONCLUSIVE, "The report contains no scores."
    task_list = f"{', '.join(tasks[:5])}{' and others' if len(tasks) > 5 else ''}"  # noqa: PLR2004 -- a few
    if facts["limited"]:
        summary = (
            f"Only a subset of the samples was evaluated for {task_list}. Run the full benchmark."
        )
        return EvidenceOutcome.INCONCLUSIVE, truncate_line(summary, 400)
    return EvidenceOutcome.PASS, truncate_line(f"Evaluated: {task_list}.", 400)
