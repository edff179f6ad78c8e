"""Static validation of gates: whether they compile and can ever pass."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from releases.gates.checks import ComparisonCheck
from releases.gates.engine import RuleCompileError, RuleEvaluationError, compile_rule
from releases.gates.gate import METRICS_KIND, Gate, InconclusiveReportAction
from releases.gates.references import VariableReference, find_references, reads_variable
from releases.policy.document.problems import PolicyProblem, suggest_similar_name
from report_formats.discovery import get_evidence_kind

# The fields available to expressions, besides the evidence's facts.
FIELDS_BY_VARIABLE: Final[Mapping[str, tuple[str, ...]]] = {
    "item": (
        "artifact",
        "digest",
        "digest_proof",
        "kind",
        "labels",
        "names",
        "risk_tier",
        "version",
    ),
    "release": ("project", "version"),
    "environment": ("name", "tier"),
    "validation": (
        "current",
        "documents",
        "expires_on",
        "for_version",
        "id",
        "open_conditions",
        "open_findings",
        "outcome",
        "overdue_conditions",
    ),
    "card": (
        "complete",
        "days_to_review",
        "missing",
        "next_review_at",
        "overdue",
        "reviewed",
        "revision",
        "risk_tier",
    ),
}

_COMMON_FACTS: Final = ("signed_by", "form", "made_at")
"""Facts that reports of any kind may have."""


def find_gate_problems(
    gates: Collection[Gate], known_evidence_kinds: Collection[str] | None
) -> Iterator[PolicyProblem]:
    for index, gate in enumerate(gates):
        path = f"$.gates[{index}]"
        yield from _check_evidence(path, gate, known_evidence_kinds)
        yield from _check_vex(path, gate)
        yield from _check_dataset(path, gate)
        if gate.expression:
            yield from _check_expression(f"{path}.expression", gate)
        else:
            yield from _check_non_expression_gate(path, gate)


def _reads_only_reports(gate: Gate) -> bool:
    reads_item = any(reads_variable(gate.expression, name) for name in ("item", "card"))
    return bool(gate.evidence and gate.expression) and not (gate.excused_by or reads_item)


def _check_evidence(
    path: str, gate: Gate, known: Collection[str] | None
) -> Iterator[PolicyProblem]:
    if gate.per_release and not _reads_only_reports(gate):
        yield PolicyProblem(
            f"{path}.per_release",
            "per_release needs evidence and an expression that reads neither item nor card, and "
            "cannot be combined with excused_by.",
        )
    if gate.require_ci and not gate.reads_reports:
        yield PolicyProblem(f"{path}.require_ci", "This gate reads no evidence. Remove require_ci.")
    if gate.evidence is None:
        if gate.max_age_hours is not None:
            yield PolicyProblem(
                f"{path}.max_age_hours", "This gate reads no evidence. Remove max_age_hours."
            )
    elif known is not None and gate.evidence not in known:
        message = (
            f"Unknown evidence kind {gate.evidence}; {suggest_similar_name(gate.evidence, known)}"
        )
        yield PolicyProblem(f"{path}.evidence", message)


def _check_dataset(path: str, gate: Gate) -> Iterator[PolicyProblem]:
    if gate.dataset and not (gate.expression and gate.evidence == METRICS_KIND):
        yield PolicyProblem(
            f"{path}.dataset",
            "dataset needs an expression on the evidence kind metrics. In a comparison, set it on "
            "each metric.",
        )
    if gate.compare and gate.evidence and any(metric.dataset for metric in gate.compare.metrics):
        yield PolicyProblem(
            f"{path}.evidence", "To compare a model's metrics on a dataset, remove evidence."
        )


def _check_vex(path: str, gate: Gate) -> Iterator[PolicyProblem]:
    if gate.excused_by and gate.evidence != "vulnerabilities":
        yield PolicyProblem(
            f"{path}.excused_by",
            "excused_by requires a gate that reads the evidence kind vulnerabilities.",
        )


def _check_non_expression_gate(path: str, gate: Gate) -> Iterator[PolicyProblem]:
    if gate.on_inconclusive is not InconclusiveReportAction.BLOCK:
        message = "To evaluate inconclusive reports, add an expression to this gate."
        yield PolicyProblem(f"{path}.on_inconclusive", message)
    implied_kind = "fairness" if gate.fairness else "sbom" if gate.licenses else None
    if gate.compare and gate.evidence:
        yield from _check_compared_metrics(path, gate.compare, gate.evidence)
    elif gate.evidence != implied_kind:
        message = "Remove evidence: this type of gate selects its own evidence."
        yield PolicyProblem(f"{path}.evidence", message)
    for index, threshold in enumerate(gate.compare.metrics if gate.compare else ()):
        metric_path = f"{path}.compare.metrics[{index}]"
        if threshold.threshold is None and not threshold.needs_champion:
            yield PolicyProblem(
                metric_path,
                "Set at least one of threshold, min_absolute_change and min_relative_change.",
            )
        if threshold.slice and "=" not in threshold.slice:
            yield PolicyProblem(
                f"{metric_path}.slice",
                f"{threshold.slice} is not a valid slice. Use attribute=value.",
            )


def _check_compared_metrics(
    path: str, compare: ComparisonCheck, kind: str
) -> Iterator[PolicyProblem]:
    for index, threshold in enumerate(compare.metrics):
        if message := _check_fact(kind, threshold.metric.split(".")):
            yield PolicyProblem(f"{path}.compare.metrics[{index}].metric", message)


def _check_expression(path: str, gate: Gate) -> Iterator[PolicyProblem]:
    try:
        rule = compile_rule(gate.expression)
    except RuleCompileError as error:
        yield PolicyProblem(path, error.message)
        return
    references = find_references(gate.expression)
    problems = (_check_reference(gate, reference) for reference in references)
    for message in dict.fromkeys(filter(None, problems)):
        yield PolicyProblem(path, message)
    if not references:
        try:
            always = rule.evaluate({})
        except RuleEvaluationError:
            always = False
        if not always:
            yield PolicyProblem(path, "The expression reads nothing and is never true.")


def _check_fact(kind: str, steps: Sequence[str | int]) -> str | None:
    """Return an error if the kind has no such fact. Kinds with free-form facts accept any name."""
    known = get_evidence_kind(kind).facts
    if not steps or not known or steps[0] in known or steps[0] in _COMMON_FACTS:
        return None
    return f"Reports of kind {kind} have no field {steps[0]}; {suggest_similar_name(str(steps[0]), known)}"


def _check_reference(gate: Gate, reference: VariableReference) -> str | None:
    """Return an error if the gate cannot read the referenced value."""
    if reference.root == "evidence":
        if gate.evidence is None:
            return "The expression reads evidence, but the gate specifies no evidence kind."
        return _check_fact(gate.evidence, reference.steps)
    fields = FIELDS_BY_VARIABLE[reference.root]
    if reference.steps and reference.steps[0] not in fields:
        return f"{reference.root} has no field {reference.steps[0]}. Available fields: {', '.join(fields)}."
    return None
