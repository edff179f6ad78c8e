"""Benchmarks of language models: lm-evaluation-harness (`lm_eval/loggers/evaluation_tracker.py`)."""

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
    """Facts: tasks (task, then metric), stderr, samples, limited, shots, versions, model."""

    kind = "llm_eval"
    version = "2"
    title = "Benchmarks of a language model"
    report = "report about benchmarks"
    hint = "Language model: results of lm-evaluation-harness"
    facts = {
        "tasks": "task, then metric",
        "stderr": "its error, the same way",
        "samples": "samples of each task",
        "limited": "whether only a part was run",
        "shots": "examples in the prompt, by task",
        "versions": "of each task",
        "model": "the model",
    }
    first_facts = ("model", "limited")
    facts_for_rules = ("stderr", "samples", "shots", "versions")

    def looks_like(self, look: Look) -> bool:
        """Return whether the harness writes so."""
        return {"results", "versions", "n-shot"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the values by task; raise EvidenceRejected for any other report."""
        members = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not {"results", "versions"} <= members.keys():
            raise EvidenceRejected(
                "The report is no results_….json of lm-evaluation-harness; its samples are not taken."
            )
        results = {name: as_mapping(each) for name, each in as_mapping(members["results"]).items()}
        if len(results) > _TASKS:
            raise EvidenceRejected(f"The report has more than {_TASKS} tasks.")
        values = {name: dict(_values(each)) for name, each in results.items()}
        samples = {
            name: as_mapping(each) for name, each in as_mapping(members.get("n-samples")).items()
        }
        limited = as_mapping(members.get("config")).get("limit") is not None or any(
            (number(each.get("effective")) or 0) < (number(each.get("original")) or 0)
            for each in samples.values()
        )
        tasks = {name: _without(each, is_error=True) for name, each in values.items()}
        facts: dict[str, Json] = {
            "tasks": {name: each for name, each in tasks.items() if each},
            "stderr": {name: _without(each, is_error=False) for name, each in values.items()},
            "samples": _numbers(
                {name: counts.get("effective") for name, counts in samples.items()}
            ),
            "limited": limited,
            "shots": _numbers(as_mapping(members.get("n-shot"))),
            "versions": _numbers(as_mapping(members["versions"])),
        }
        model = text(members, "model_name") or text(members, "config", "model")
        if model:
            facts["model"] = clip(model, 200)
        outcome, said = _judged(facts)
        return Parsed(outcome, facts, said, clip(model, 200))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the tasks."""
        return frozenset(as_mapping(facts["tasks"]))


def _values(task: Facts) -> Iterator[tuple[str, float]]:
    """Yield `acc` of `acc,none` and `exact_match_strict_match` of `exact_match,strict-match`."""
    for name, value in task.items():
        metric, comma, filtered = name.partition(",")
        found = None if isinstance(value, str) else number(value)
        if comma and found is not None:
            suffix = "" if filtered == "none" else f"_{filtered.replace('-', '_')}"
            yield f"{metric}{suffix}", found


def _without(values: Mapping[str, float], *, is_error: bool) -> dict[str, Json]:
    return {
        name.replace(_ERROR, ""): value
        for name, value in values.items()
        if (_ERROR in name) is not is_error
    }


def _numbers(of: Facts) -> dict[str, Json]:
    found = {name: number(value) for name, value in of.items()}
    return {name: value for name, value in found.items() if value is not None}


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    tasks: Sequence[str] = list(as_mapping(facts["tasks"]))
    if not tasks:
        return EvidenceOutcome.INCONCLUSIVE, "The report has no value."
    named = f"{', '.join(tasks[:5])}{' and others' if len(tasks) > 5 else ''}"  # noqa: PLR2004 -- a few
    if facts["limited"]:
        said = f"A part of the samples only of {named}: a try-out and no result."
        return EvidenceOutcome.INCONCLUSIVE, clip(said, 400)
    return EvidenceOutcome.PASS, clip(f"Measured: {named}.", 400)
