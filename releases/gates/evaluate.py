"""Evaluate one gate on one item. Errors and missing evidence never count as a pass."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Final

from common.canonical import Json
from releases.gates import messages
from releases.gates.engine import (
    CompiledCelRule,
    RuleCompileError,
    RuleEvaluationError,
    compile_rule,
)
from releases.gates.explanations import explain_failure, suggest_next_step
from releases.gates.fairness import evaluate_fairness
from releases.gates.gate import (
    Gate,
    GateContext,
    GateItem,
    GateModelCard,
    GateOutcome,
    GateReport,
    GateValidation,
    InconclusiveReportAction,
)
from releases.gates.layout import GateLayout
from releases.gates.licenses import evaluate_licenses
from releases.gates.references import find_references, reads_variable
from releases.gates.tokens import split_conjuncts
from releases.gates.violations import UNLISTED_FINDINGS_MARKER, find_violations, merge_violations
from releases.states import GateVerdict
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts

# Verdicts in order of precedence. A warning does not block.
_WORST_FIRST: Final = (
    GateVerdict.FAIL,
    GateVerdict.ERROR,
    GateVerdict.INCONCLUSIVE,
    GateVerdict.WARN,
    GateVerdict.PASS,
)


def evaluate_gate(
    gate: Gate,
    item: GateItem,
    evidence: GateReport | None,
    context: GateContext,
    now: datetime,
    card: GateModelCard | None = None,
) -> GateOutcome:
    """Evaluate `gate` on `item`, given its newest report of the gate's kind and its model card, if any.

    Raises ValueError if the evidence is of another kind.
    """
    if gate.evidence is not None:
        result = check_report_usable(gate, gate.evidence, item, evidence, now)
        if result is not None:
            return result
    if gate.fairness is not None:
        return evaluate_fairness(
            gate, gate.fairness, item, {} if evidence is None else evidence.facts
        )
    if gate.licenses is not None:
        return evaluate_licenses(
            gate, gate.licenses, item, {} if evidence is None else evidence.facts
        )
    report = evidence if gate.evidence else None
    names = _get_fact_names(gate.expression)
    facts, note = _get_facts(report, names)
    variables = _build_variables(gate, item, facts, context)
    if not reads_variable(gate.expression, "card"):
        result = _add_problem(gate, item.validation, _evaluate_expression(gate, item, variables))
        return result.with_note(after=note) if note else result
    if card is None:
        # Checked first, so that `card.risk_tier != "high"` cannot pass without a card.
        return GateOutcome(GateVerdict.INCONCLUSIVE, *messages.describe_missing_card(gate, item))
    result = _evaluate_expression(gate, item, {**variables, "card": card.facts})
    return _add_problem(gate, item.validation, _add_problem(gate, card, result))


def evaluate_for_items(
    gate: Gate,
    items: Sequence[tuple[GateItem, GateReport | None]],
    context: GateContext,
    now: datetime,
) -> GateOutcome:
    """Evaluate `gate` on every item it applies to and return the worst result.

    Raises ValueError if `items` is empty.
    """
    if not items:
        raise ValueError("Cannot evaluate a release without items.")
    applicable = [(item, report) for item, report in items if gate.applies_to.includes(item)]
    if not applicable:
        return GateOutcome.not_applicable()
    outcome = combine_outcomes(
        evaluate_gate(gate, item, report, context, now) for item, report in applicable
    )
    return replace(outcome, layout=None)  # only the description names the items


def combine_outcomes(outcomes: Iterable[GateOutcome]) -> GateOutcome:
    """Return the worst of one or more outcomes, with the messages of all that did not pass."""
    ordered = sorted(outcomes, key=lambda result: _WORST_FIRST.index(result.outcome))
    deciding = [result for result in ordered if result.outcome != GateVerdict.PASS] or ordered
    return GateOutcome(
        ordered[0].outcome,
        " ".join(dict.fromkeys(result.message for result in deciding)),
        " ".join(dict.fromkeys(result.satisfied_by for result in deciding if result.satisfied_by)),
        merge_violations(result.violations for result in deciding),
        " ".join(dict.fromkeys(result.description for result in deciding)),
        applicable=any(result.applicable for result in deciding),
        layout=_combine_layouts(deciding),
    )


def _combine_layouts(outcomes: Sequence[GateOutcome]) -> GateLayout | None:
    if not any(result.layout for result in outcomes):
        return None
    return GateLayout.join(result.layout or GateLayout(result.description) for result in outcomes)


@lru_cache(maxsize=1024)
def _get_fact_names(expression: str) -> frozenset[str]:
    """Return the names of the evidence facts that a rule reads."""
    return frozenset(
        str(reference.steps[0])
        for reference in find_references(expression)
        if reference.root == "evidence" and reference.steps
    )


def _get_facts(report: GateReport | None, names: frozenset[str]) -> tuple[Facts, str]:
    """Return the facts for a rule that reads these names, and a note to add to its message."""
    if report is None:
        return {}, ""
    kind = get_evidence_kind(report.kind)
    facts = kind.as_asked(report.facts, names)
    return {**facts, "signed_by": list(report.signed_by)}, kind.remark(report.facts, names)


def _add_problem(
    gate: Gate, source: GateModelCard | GateValidation | None, result: GateOutcome
) -> GateOutcome:
    """Append the problem of a model card or a validation to a result that did not pass."""
    if result.outcome == GateVerdict.PASS or source is None or not source.message:
        return result
    remedy = gate.satisfied_by or source.remedy or result.satisfied_by
    return replace(result.with_note(after=source.message), satisfied_by=remedy)


def check_report_usable(
    gate: Gate, kind: str, item: GateItem, evidence: GateReport | None, now: datetime
) -> GateOutcome | None:
    """Return a blocking result if the report is missing, expired or unusable; otherwise None."""
    problem = _find_report_problem(gate, kind, item, evidence, now)
    if problem is None:
        return None
    verdict, sentence = problem
    # Nobody has assessed the content of an unusable report, so a waiver applies to this one only.
    details = {sentence: 1, UNLISTED_FINDINGS_MARKER: 1} if evidence else {}
    return GateOutcome(verdict, sentence, messages.suggest_upload(kind, item), details)


def _find_report_problem(
    gate: Gate, kind: str, item: GateItem, evidence: GateReport | None, now: datetime
) -> tuple[GateVerdict, str] | None:
    if evidence is None:
        return GateVerdict.INCONCLUSIVE, messages.describe_missing_report(kind, item, gate.dataset)
    if evidence.kind != kind:
        raise ValueError(f"Gate {gate.name} reads {kind}, not {evidence.kind}.")
    if evidence.valid_until is not None and evidence.valid_until <= now:
        sentence = messages.describe_expired_report(kind, item, evidence.valid_until, evidence.name)
        return GateVerdict.INCONCLUSIVE, sentence
    hours = gate.max_age_hours
    if hours is not None and evidence.added_at + timedelta(hours=hours) <= now:
        sentence = messages.describe_stale_report(
            kind, item, evidence.added_at, hours, evidence.name
        )
        return GateVerdict.INCONCLUSIVE, sentence
    return _check_report_outcome(gate, kind, item, evidence)


def _check_report_outcome(
    gate: Gate, kind: str, item: GateItem, evidence: GateReport
) -> tuple[GateVerdict, str] | None:
    if evidence.outcome == EvidenceOutcome.ERROR:
        verdict, status = GateVerdict.ERROR, "reports an error"
    elif (
        evidence.outcome == EvidenceOutcome.INCONCLUSIVE
        and gate.on_inconclusive is not InconclusiveReportAction.READ
    ):
        verdict, status = GateVerdict.INCONCLUSIVE, "is inconclusive"
    else:
        return None
    subject = messages.describe_report(kind, item, evidence.name)
    summary = f" {evidence.summary}" if evidence.summary else ""
    return verdict, f"{subject} {status}.{summary}"


def _get_artifact_name(gate: Gate, item: GateItem) -> str:
    """Return the name at import if the expression quotes it. A later rename must not earn an exemption."""
    name = next(iter(item.registry_names), item.artifact)
    is_quoted = any(f"{quote}{name}{quote}" in gate.expression for quote in "\"'")
    return name if is_quoted and item.artifact not in gate.expression else item.artifact


def _build_variables(
    gate: Gate, item: GateItem, facts: Facts, context: GateContext
) -> dict[str, Json]:
    return {
        **({"validation": item.validation.facts} if item.validation else {}),
        "evidence": facts,
        "item": {
            "artifact": _get_artifact_name(gate, item),
            "names": list(dict.fromkeys([item.artifact, *item.registry_names])),
            "kind": item.kind,
            "version": item.version,
            "digest": item.digest,
            "digest_proof": item.digest_proof,
            "labels": item.labels,
            **({} if item.risk_tier is None else {"risk_tier": item.risk_tier}),
        },
        "release": {"project": context.project, "version": context.release_version},
        "environment": {"name": context.environment, "tier": context.tier},
    }


def _evaluate_expression(gate: Gate, item: GateItem, variables: Mapping[str, Json]) -> GateOutcome:
    try:
        rule = compile_rule(gate.expression)
        if rule.evaluate(variables):
            text = f"{messages.describe_values(gate.expression, variables)}."
            values = messages.list_values(gate.expression, variables)
            layout = GateLayout(f"{values}.", lists_values=True) if values else GateLayout(text)
            return GateOutcome(GateVerdict.PASS, f"{item}: {text}", layout=layout)
    except RuleCompileError as error:
        text = f"The expression of the gate {gate.name} is invalid. {error.message}"
        return GateOutcome(GateVerdict.ERROR, text, messages.suggest_fix(gate, item))
    except RuleEvaluationError as error:
        text = messages.describe_evaluation_error(error, gate.expression, variables)
        return GateOutcome.for_item(item, GateVerdict.ERROR, text, messages.suggest_fix(gate, item))
    failed = _failed_conditions(rule, variables)
    explanation, layout = explain_failure(failed, variables, gate.evidence)
    return GateOutcome(
        gate.failure_verdict,
        f"{item}: {'; '.join(messages.describe_values(part, variables) for part in failed)}.",
        suggest_next_step(gate, item),
        find_violations(failed, variables, gate.evidence),
        f"{item}: {explanation}".rstrip(),
        layout=layout,
    )


def _failed_conditions(rule: CompiledCelRule, variables: Mapping[str, Json]) -> list[str]:
    """Return the parts of the rule that are false, or the whole rule if no single part is."""
    parts = split_conjuncts(rule.expression)
    return [part for part in parts if _is_false(part, variables)] or [rule.expression]


def _is_false(part: str, variables: Mapping[str, Json]) -> bool:
    try:
        return not compile_rule(part).evaluate(variables)
    except RuleCompileError, RuleEvaluationError:
        return False
