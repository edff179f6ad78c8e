"""One gate, one item, and all reports of the gate's kind that count: none hides another."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from common.canonical import Json
from releases.gates import sentences
from releases.gates.evaluate import combine, evaluate_gate, unfit
from releases.gates.gate import CardSeen, Context, EvidenceSeen, Gate, GateOutcome, Item
from releases.outcomes import EvidenceOutcome, GateVerdict
from releases.parsers.known import kind_named
from releases.parsers.port import Parsed

_NAMED: Final = 5


def evaluate_on_reports(
    gate: Gate,
    item: Item,
    reports: Sequence[EvidenceSeen],
    context: Context,
    now: datetime,
    card: CardSeen | None = None,
    *,
    missing: Mapping[str, Sequence[int]] = {},
) -> GateOutcome:
    """Ask the gate with what the reports say together; the worst answer is the answer.

    Args:
        missing: checks of which parts have not come, with the numbers of these.
    """
    if len(reports) < 2 and not missing:  # noqa: PLR2004 -- none, or the only one
        return evaluate_gate(gate, item, reports[0] if reports else None, context, now, card)
    answers: list[GateOutcome] = []
    fit: list[EvidenceSeen] = []
    for report in reports:
        answer = unfit(gate, report.kind, item, report, now)
        if answer is None or _may_be_silent(report):
            fit.append(report)
        else:
            answers.append(answer)
    answers += [
        GateOutcome(
            GateVerdict.INCONCLUSIVE,
            sentences.parts_missing(reports[0].kind, item, check, numbers),
            f"Upload what is missing, or the whole under the name {check}.",
        )
        for check, numbers in missing.items()
    ]
    if fit:
        together = _together(fit)
        asked = [evaluate_gate(gate, item, each, context, now, card) for each in together]
        differ = len({each.sentence for each in asked}) > 1
        answers += [
            replace(answer, sentence=f"{said.name}: {answer.sentence}") if differ else answer
            for said, answer in zip(together, asked, strict=True)
        ]
    outcome = combine(answers)
    remedy = _remedy(reports) if outcome.outcome == gate.refusal and not gate.satisfied_by else ""
    return GateOutcome(
        outcome.outcome,
        f"{outcome.sentence} {_read_from(reports)}",
        remedy or outcome.satisfied_by,
        outcome.violations,
    )


def _may_be_silent(report: EvidenceSeen) -> bool:
    inconclusive = report.outcome == EvidenceOutcome.INCONCLUSIVE
    return inconclusive and kind_named(report.kind).may_be_silent(report.facts)


def _together(reports: Sequence[EvidenceSeen]) -> list[EvidenceSeen]:
    """Return what the reports say together: one report that a gate can read, or several."""
    kind = kind_named(reports[0].kind)
    parsed = [
        Parsed(each.outcome, each.facts, each.summary, each.name, each.ran) for each in reports
    ]
    oldest = min(each.added_at for each in reports)
    signers = [
        each for each in reports[0].signed_by if all(_is_signed_by(each, one) for one in reports)
    ]
    return [
        EvidenceSeen(
            kind.kind, said.outcome, said.facts, oldest, None, said.summary, said.name, signers
        )
        for said in kind.together(parsed)
    ]


def _is_signed_by(signer: Mapping[str, Json], report: EvidenceSeen) -> bool:
    return any(signer["trust"] == each["trust"] for each in report.signed_by)


def _remedy(reports: Sequence[EvidenceSeen]) -> str:
    """Return which checks to run again; empty where each report passed by itself."""
    names = [each.name for each in reports if each.outcome != EvidenceOutcome.PASS]
    if not names or len(reports) == 1:
        return ""
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return f"Mend {', '.join(names[:_NAMED])}{more}, and send it again: it takes its own place."


def _read_from(reports: Sequence[EvidenceSeen]) -> str:
    """Say how many reports there are, and which did not pass by themselves."""
    bad = [each for each in reports if each.outcome != EvidenceOutcome.PASS]
    count = "1 report" if len(reports) == 1 else f"{len(reports)} reports"
    if not bad:
        return f"Read from {count}."
    named = " ".join(f"{each.name}: {each.summary}" for each in bad[:_NAMED])
    more = f" And {len(bad) - _NAMED} more." if len(bad) > _NAMED else ""
    return f"Read from {count}, of which {len(bad)} did not pass: {named}{more}"
