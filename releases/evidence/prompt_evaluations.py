"""Turn a prompt's evaluation into a model test report (docs/reference/prompt-evaluations.md)."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from common.canonical import Json
from common.text_lists import join_first
from models_registry.clients.evaluations import PromptEvaluation, PromptLink, ScoredRows
from models_registry.models import ModelVersion
from releases.models import Evidence
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.port import Parsed

EVALUATION_KIND: Final = "model_tests"
PARSER_VERSION: Final = "mlflow-1"
"""Marks the reports that Gatehouse read itself. No upload can have it."""
UNFINISHED_STATUSES: Final = frozenset({"RUNNING", "SCHEDULED"})
_MAX_LISTED: Final = 50

_Check = tuple[str, str, int, str]
"""The name, the verdict, the number of results and a message."""


def is_imported_evaluation(report: Evidence) -> bool:
    return report.parser_version == PARSER_VERSION


def get_evaluator_ids(report: Evidence) -> list[int]:
    """Return the people under whose names an imported evaluation ran."""
    return list(report.facts["run"]["people"]) if is_imported_evaluation(report) else []


def find_link_problem(evaluation: PromptEvaluation, version: ModelVersion) -> str:
    """Return why the run says nothing about exactly this version, or an empty string."""
    run, since = evaluation.run, version.evaluations_since
    if len(evaluation.links) > 1:
        return _describe_several(set(evaluation.links))
    if evaluation.links[0].version != str(version.number):
        return "The run does not record which version of the prompt it loaded."
    if since and not (run.began_at and run.began_at > since):
        return "The run began before the prompt was last edited, or before Gatehouse was upgraded."
    if run.status in UNFINISHED_STATUSES:
        return "The run has not finished."
    return ""


def build_report(
    evaluation: PromptEvaluation, rows: ScoredRows, link_problem: str, evaluator_ids: list[int]
) -> Parsed:
    """With a clear link, a failure counts even if the run is incomplete. A pass needs all of it."""
    if not link_problem and not rows.links <= set(evaluation.links):
        link_problem = _describe_several({*evaluation.links, *rows.links})
    values = {
        row["key"]: row["value"] for row in evaluation.run.metrics if row["value"] is not None
    }
    checks = [] if link_problem else list(_list_checks(evaluation, rows, values))
    counts: Counter[str] = Counter()
    for _, verdict, count, _ in checks:
        counts[verdict] += count
    outcome, problem = _judge(counts, link_problem or _find_gap(evaluation, rows, values))
    # The scores of an unclear run may be another version's.
    facts = _build_facts(evaluation, checks, {} if link_problem else values, evaluator_ids)
    facts |= {name: counts[name] for name in ("passed", "failed", "warned", "errors")}
    summary = f"{problem} Scores: {facts['scores']}." if "scores" in facts else problem
    return Parsed(
        outcome, facts, summary.strip(), tools=("MLflow",), subjects={evaluation.fingerprint}
    )


def is_superseded(earlier: Evidence, later: Evidence) -> bool:
    """Return whether the later evaluation replaces the earlier. A failure needs the same test again."""
    old, new = earlier.facts["run"], later.facts["run"]
    if old["id"] == new["id"]:
        return earlier.outcome != EvidenceOutcome.FAIL
    if new["began_at"] < old["began_at"] or later.outcome == EvidenceOutcome.INCONCLUSIVE:
        return False
    if earlier.outcome == EvidenceOutcome.INCONCLUSIVE:
        return True
    if old["data"] != new["data"] or (new["people"] and not old["people"]):
        return False  # as with uploads, a person does not replace a job's report
    if earlier.outcome == EvidenceOutcome.ERROR:
        return set(old["scores"]) <= set(new["scores"])
    return (
        later.outcome != EvidenceOutcome.ERROR
        and old["scorers"] == new["scorers"]
        and all(set(old[part]) <= set(new[part]) for part in ("scores", "criteria"))
    )


def was_evaluated_again(report: Evidence, others: Iterable[Evidence]) -> bool:
    """Return whether a later version of its prompt had the same test. Each run has a name of its own."""
    version = report.artifact_version
    if version is None or not is_imported_evaluation(report):
        return False
    for other in filter(is_imported_evaluation, others):
        later = other.artifact_version
        is_later = later and later.artifact_id == version.artifact_id and later.pk > version.pk
        if is_later and is_superseded(report, other):
            return True
    return False


def _describe_several(links: set[PromptLink]) -> str:
    # Another prompt may belong to another project, so only the number is given.
    return (
        f"The run loaded {len(links)} prompt versions, so its scores belong to none of them. Evaluate "
        "each version in its own run."
    )


def _list_checks(
    evaluation: PromptEvaluation, rows: ScoredRows, values: Mapping[str, float]
) -> Iterator[_Check]:
    """A scorer with a criterion is judged by it. Any other must pass on every row."""
    criteria = evaluation.criteria or ()
    for criterion in criteria:
        value = values.get(criterion.metric)
        if value is None:
            yield str(criterion), "errors", 1, "The run has no such score."
        else:
            verdict = "passed" if criterion.is_met_by(value) else "failed"
            yield str(criterion), verdict, 1, f"The score is {value:.6g}."
    judged = {criterion.metric.rpartition("/")[0] for criterion in criteria}
    for scorer, count in rows.passed.items():
        if scorer not in judged:
            yield scorer, "passed", count, ""
    for scorer, count in rows.failed.items():
        verdict = "warned" if scorer in judged else "failed"
        yield scorer, verdict, count, f"Failed on {count} of {rows.count} rows."
    for scorer, count in rows.errors.items():
        yield scorer, "errors", count, f"Raised an error on {count} of {rows.count} rows."


def _find_gap(evaluation: PromptEvaluation, rows: ScoredRows, values: Mapping[str, float]) -> str:
    """Return why results may be missing, or an empty string."""
    run, expected = evaluation.run, evaluation.expected_rows
    if run.is_deleted or run.status != "FINISHED":
        return "The run was deleted." if run.is_deleted else "The run failed or was stopped."
    if evaluation.criteria is None:
        return "The run's quality criteria cannot be read."
    if len(run.datasets) > 1 or (expected and rows.count > expected):
        return "The run has several evaluations. Start a run for each."
    if not rows.is_complete or rows.count < (expected or 1):
        return f"Only {rows.count} of the run's rows have a result that can be read."
    if any(value and key.endswith("error_count") for key, value in values.items()):
        return "Some rows could not be scored."
    return ""


def _judge(counts: Mapping[str, int], gap: str) -> tuple[EvidenceOutcome, str]:
    if counts["failed"]:
        return EvidenceOutcome.FAIL, f"{counts['failed']} failed, {counts['passed']} passed."
    if counts["errors"]:
        return EvidenceOutcome.ERROR, "Some rows could not be scored."
    if gap:
        return EvidenceOutcome.INCONCLUSIVE, gap
    if not counts["passed"]:
        return EvidenceOutcome.INCONCLUSIVE, "No scorer returns pass or fail. Set quality_criteria."
    return EvidenceOutcome.PASS, f"{counts['passed']} passed."


def _build_facts(
    evaluation: PromptEvaluation,
    checks: list[_Check],
    values: Mapping[str, float],
    evaluator_ids: list[int],
) -> dict[str, Json]:
    run = evaluation.run
    scores = {
        truncate_line(key, 200): value
        for key, value in sorted(values.items())[:_MAX_LISTED]
        if not key.endswith("error_count")
    }
    facts: dict[str, Any] = {
        "values": scores,
        "failures": [
            {"name": truncate_line(name, 200), "message": message}
            for name, verdict, _, message in checks
            if verdict in {"failed", "errors"}
        ][:_MAX_LISTED],
        "run": {
            "id": run.run_id,
            "began_at": run.began_at.timestamp() if run.began_at else 0,
            "people": evaluator_ids,
            "commit": run.tags.get("mlflow.source.git.commit", "")[:64],
            "data": sorted(row.get("said") or row["digest"] for row in run.datasets),
            "scorers": evaluation.scorers_digest,
            "scores": list(scores),
            "criteria": list(map(str, evaluation.criteria or ())),
        },
    }
    if scores:
        facts["scores"] = join_first([f"{key} {value:.6g}" for key, value in scores.items()])
    if evaluation.criteria:
        facts["criteria"] = join_first(facts["run"]["criteria"])
    if len(run.datasets) == 1:
        facts["dataset"] = truncate_line(run.datasets[0]["name"], 200)
    return facts
