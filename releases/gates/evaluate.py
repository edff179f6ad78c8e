"""One gate, one item, one answer. Whatever is not a yes is said, and none of it is a pass."""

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

#: A definite no says most; then what could not be told; a warning does not block.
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
    """Ask `gate` about `item`. `evidence` is the newest of the gate's kind, `card` its model card, or None.

    Raises ValueError when the evidence is of another kind: that would be a lie in the record.
    """
    if gate.evidence is not None:
        answer = unfit(gate, gate.evidence, item, evidence, now)
        if answer is not None:
            return answer
    if gate.fairness is not None:
        return judge_fairness(gate, gate.fairness, item, {} if evidence is None else evidence.facts)
    if gate.licenses is not None:
        return judge_licenses(gate, gate.licenses, item, {} if evidence is None else evidence.facts)
    report = evidence if gate.evidence else None
    names = _names_read(gate.expression)
    facts, remark = _facts_for(report, names)
    variables = _variables(item, facts, context)
    if not reads(gate.expression, "card"):
        answer = _ask(gate, item, variables)
        return replace(answer, sentence=f"{answer.sentence} {remark}") if remark else answer
    if card is None:
        # Before anything is asked: `card.risk_tier != "high"` must not hold for a card that is not there.
        return GateOutcome(GateVerdict.INCONCLUSIVE, *sentences.no_card(gate, item))
    return _with_card(gate, card, _ask(gate, item, {**variables, "card": card.facts}))


def evaluate_for_items(
    gate: Gate,
    items: Sequence[tuple[Item, EvidenceSeen | None]],
    context: Context,
    now: datetime,
) -> GateOutcome:
    """Ask `gate` about every item of a release it applies to; the worst answer is the answer.

    A gate that applies to none of them passes and says so. Raises ValueError without any item.
    """
    if not items:
        raise ValueError("A release without items cannot be judged.")
    concerned = [(item, seen) for item, seen in items if gate.applies_to.includes(item)]
    if not concerned:
        return GateOutcome(GateVerdict.PASS, "This gate applies to no item of the release.")
    return combine(evaluate_gate(gate, item, seen, context, now) for item, seen in concerned)


def combine(outcomes: Iterable[GateOutcome]) -> GateOutcome:
    """Return the worst of at least one outcome, with the sentences of all that are no pass."""
    ordered = sorted(outcomes, key=lambda one: _WORST_FIRST.index(one.outcome))
    deciding = [one for one in ordered if one.outcome != GateVerdict.PASS] or ordered
    return GateOutcome(
        ordered[0].outcome,
        " ".join(dict.fromkeys(one.sentence for one in deciding)),
        " ".join(dict.fromkeys(one.satisfied_by for one in deciding if one.satisfied_by)),
        merge_violations(one.violations for one in deciding),
    )


@lru_cache(maxsize=1024)
def _names_read(expression: str) -> frozenset[str]:
    """Return which facts of the evidence a rule reads."""
    return frozenset(
        str(reference.steps[0])
        for reference in references_of(expression)
        if reference.root == "evidence" and reference.steps
    )


def _facts_for(report: EvidenceSeen | None, names: frozenset[str]) -> tuple[Facts, str]:
    """Return the facts for a rule that reads these names, and what has to be said beside its answer."""
    if report is None:
        return {}, ""
    kind = kind_named(report.kind)
    facts = kind.as_asked(report.facts, names)
    return {**facts, "signed_by": list(report.signed_by)}, kind.remark(report.facts, names)


def _with_card(gate: Gate, card: CardSeen, answer: GateOutcome) -> GateOutcome:
    """Say what is wrong with the card in words, where the rule does not hold."""
    if answer.outcome == GateVerdict.PASS or not card.sentence:
        return answer
    wanted = gate.satisfied_by or card.remedy or answer.satisfied_by
    return replace(answer, sentence=f"{answer.sentence} {card.sentence}", satisfied_by=wanted)


def unfit(
    gate: Gate, kind: str, item: Item, evidence: EvidenceSeen | None, now: datetime
) -> GateOutcome | None:
    """Return the answer where there is no evidence that the rule could read."""
    why = _why_unfit(gate, kind, item, evidence, now)
    if why is None:
        return None
    verdict, sentence = why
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
        verdict, says = GateVerdict.ERROR, "reports an error"
    elif (
        evidence.outcome == EvidenceOutcome.INCONCLUSIVE
        and gate.on_inconclusive is not OnInconclusive.READ
    ):
        verdict, says = GateVerdict.INCONCLUSIVE, "is inconclusive"
    else:
        return None
    about = sentences.the_report(kind, item, evidence.name)
    summary = f" {evidence.summary}" if evidence.summary else ""
    return verdict, f"{about} {says}.{summary}"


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
        sentence = f"The rule of gate {gate.name} is no rule. {error.sentence}"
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
