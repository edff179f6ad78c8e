"""Evaluate one gate on one item. Errors and missing evidence never count as a pass."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Final

from common.canonical import Json
from releases.gates import sentences
from releases.gates.engine import CouldNotAnswer, DoesNotCompile, Rule, compile_rule
from releases.gates.fair import judge_fairness
from releases.gates.gate import (
    CardSeen,
    Context,
    EvidenceSeen,
    Gate,
    GateOutcome,
    Item,
    OnInconclusive,
)
from releases.gates.licensed import judge_licenses
from releases.gates.references import reads, references_of
from releases.gates.tokens import conjuncts_of
from releases.gates.violations import UNLISTED, find_violations, merge_violations
from releases.outcomes import EvidenceOutcome, GateVerdict
from releases.parsers.known import kind_named
from releases.parsers.port import Facts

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
    item: Item,
    evidence: EvidenceSeen | None,
    context: Context,
    now: datetime,
    card: CardSeen | None = None,
) -> GateOutcome:
    """Evaluate `gate` on `item`, given its newest report of the gate's kind and its model card, if any.

    Raises ValueError if the evidence is of another kind.
    """
    if gate.evidence is not None:
        result = unfit(gate, gate.evidence, item, evidence, now)
        if result is not None:
            return result
    if gate.fairness is not None:
        return judge_fairness(gate, gate.fairness, item, {} if evidence is None else evidence.facts)
    if gate.licenses is not None:
        return judge_licenses(gate, gate.licenses, item, {} if evidence is None else evidence.facts)
    report = evidence if gate.evidence else None
    names = _names_read(gate.expression)
    facts, note = _facts_for(report, names)
    variables = _variables(item, facts, context)
    if not reads(gate.expression, "card"):
        result = _ask(gate, item, variables)
        return replace(result, sentence=f"{result.sentence} {note}") if note else result
    if card is None:
        # Checked first, so that `card.risk_tier != "high"` cannot pass without a card.
        return GateOutcome(GateVerdict.INCONCLUSIVE, *sentences.no_card(gate, item))
    return _with_card(gate, card, _ask(gate, item, {**variables, "card": card.facts}))


def evaluate_for_items(
    gate: Gate,
    items: Sequence[tuple[Item, EvidenceSeen | None]],
    context: Context,
    now: datetime,
) -> GateOutcome:
    """Evaluate `gate` on every item it applies to and return the worst result.

    A gate that applies to no item passes. Raises ValueError if `items` is empty.
    """
    if not items:
        raise ValueError("Cannot evaluate a release without items.")
    applicable = [(item, report) for item, report in items if gate.applies_to.includes(item)]
    if not applicable:
        return GateOutcome(GateVerdict.PASS, "This gate does not apply to any item in the release.")
    return combine(evaluate_gate(gate, item, report, context, now) for item, report in applicable)


def combine(outcomes: Iterable[GateOutcome]) -> GateOutcome:
    """Return the worst of one or more outcomes, with the messages of all that did not pass."""
    ordered = sorted(outcomes, key=lambda result: _WORST_FIRST.index(result.outcome))
    deciding = [result for result in ordered if result.outcome != GateVerdict.PASS] or ordered
    return GateOutcome(
        ordered[0].outcome,
        " ".join(dict.fromkeys(result.sentence for result in deciding)),
        " ".join(dict.fromkeys(result.satisfied_by for result in deciding if result.satisfied_by)),
        merge_violations(result.violations for result in deciding),
    )


@lru_cache(maxsize=1024)
def _names_read(expression: str) -> frozenset[str]:
    """Return the names of the evidence facts that a rule reads."""
    return frozenset(
        str(reference.steps[0])
        for reference in references_of(expression)
        if reference.root == "evidence" and reference.steps
    )


def _facts_for(report: EvidenceSeen | None, names: frozenset[str]) -> tuple[Facts, str]:
    """Return the facts for a rule that reads these names, and a note to add to its message."""
    if report is None:
        return {}, ""
    kind = kind_named(report.kind)
    facts = kind.as_asked(report.facts, names)
    return {**facts, "signed_by": list(report.signed_by)}, kind.remark(report.facts, names)


def _with_card(gate: Gate, card: CardSeen, result: GateOutcome) -> GateOutcome:
    """Append the model card's problem to a result that did not pass."""
    if result.outcome == GateVerdict.PASS or not card.sentence:
        return result
    remedy = gate.satisfied_by or card.remedy or result.satisfied_by
    return replace(result, sentence=f"{result.sentence} {card.sentence}", satisfied_by=remedy)


def unfit(
    gate: Gate, kind: str, item: Item, evidence: EvidenceSeen | None, now: datetime
) -> GateOutcome | None:
    """Return a blocking result if the report is missing, expired or unusable; otherwise None."""
    problem = _why_unfit(gate, kind, item, evidence, now)
    if problem is None:
        return None
    verdict, sentence = problem
    # Nobody has assessed the content of an unusable report, so a waiver applies to this one only.
    details = {sentence: 1, UNLISTED: 1} if evidence else {}
    return GateOutcome(verdict, sentence, sentences.upload(kind, item), details)


def _why_unfit(
    gate: Gate, kind: str, item: Item, evidence: EvidenceSeen | None, now: datetime
) -> tuple[GateVerdict, str] | None:
    if evidence is None:
        return GateVerdict.INCONCLUSIVE, sentences.missing(kind, item)
    if evidence.kind != kind:
        raise ValueError(f"Gate {gate.name} reads {kind}, not {evidence.kind}.")
    if evidence.valid_until is not None and evidence.valid_until <= now:
        sentence = sentences.ran_out(kind, item, evidence.valid_until, evidence.name)
        return GateVerdict.INCONCLUSIVE, sentence
    hours = gate.max_age_hours
    if hours is not None and evidence.added_at + timedelta(hours=hours) <= now:
        sentence = sentences.too_old(kind, item, evidence.added_at, hours, evidence.name)
        return GateVerdict.INCONCLUSIVE, sentence
    return _says_nothing(gate, kind, item, evidence)


def _says_nothing(
    gate: Gate, kind: str, item: Item, evidence: EvidenceSeen
) -> tuple[GateVerdict, str] | None:
    if evidence.outcome == EvidenceOutcome.ERROR:
        verdict, status = GateVerdict.ERROR, "reports an error"
    elif (
        evidence.outcome == EvidenceOutcome.INCONCLUSIVE
        and gate.on_inconclusive is not OnInconclusive.READ
    ):
        verdict, status = GateVerdict.INCONCLUSIVE, "is inconclusive"
    else:
        return None
    subject = sentences.the_report(kind, item, evidence.name)
    summary = f" {evidence.summary}" if evidence.summary else ""
    return verdict, f"{subject} {status}.{summary}"


def _variables(item: Item, facts: Facts, context: Context) -> dict[str, Json]:
    return {
        "evidence": facts,
        "item": {
            "artifact": item.artifact,
            "kind": item.kind,
            "version": item.version,
            "digest": item.digest,
            "labels": item.labels,
        },
        "release": {"project": context.project, "version": context.release_version},
        "environment": {"name": context.environment, "tier": context.tier},
    }


def _ask(gate: Gate, item: Item, variables: Mapping[str, Json]) -> GateOutcome:
    try:
        rule = compile_rule(gate.expression)
        if rule.holds(variables):
            sentence = f"{item}: {sentences.seen(gate.expression, variables)}."
            return GateOutcome(GateVerdict.PASS, sentence)
    except DoesNotCompile as error:
        verdict = GateVerdict.ERROR
        sentence = f"The expression of the gate {gate.name} is invalid. {error.sentence}"
    except CouldNotAnswer as error:
        verdict = GateVerdict.ERROR
        sentence = f"{item}: {sentences.could_not_answer(error, gate.expression, variables)}"
    else:
        failed = _failed_conditions(rule, variables)
        return GateOutcome(
            gate.refusal,
            f"{item}: {'; '.join(sentences.seen(part, variables) for part in failed)}.",
            sentences.what_would_satisfy(gate, item),
            find_violations(failed, variables, gate.evidence),
        )
    return GateOutcome(verdict, sentence, sentences.what_would_satisfy(gate, item))


def _failed_conditions(rule: Rule, variables: Mapping[str, Json]) -> list[str]:
    """Return the parts of the rule that are false, or the whole rule if no single part is."""
    parts = conjuncts_of(rule.expression)
    return [part for part in parts if _does_not_hold(part, variables)] or [rule.expression]


def _does_not_hold(part: str, variables: Mapping[str, Json]) -> bool:
    try:
        return not compile_rule(part).holds(variables)
    except (DoesNotCompile, CouldNotAnswer):
        return False
