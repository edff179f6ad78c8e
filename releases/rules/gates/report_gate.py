"""Evaluate a gate on one item's reports, its model card and its VEX statements."""

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import NamedTuple

from catalog.models import ArtifactKind
from releases.approvals.duties.manual_evidence import IGNORED_VEX_MESSAGE, exclude_self_uploaded_vex
from releases.context.gate_inputs import (
    SCANNER_KINDS,
    TIME_BEFORE_ANY_EXPIRY,
    GateInputs,
    reads_card,
)
from releases.evidence.current_reports import NO_REPORTS, CurrentReports
from releases.gates import Gate, GateItem, GateReport, evaluate_on_reports
from releases.gates.multi_report import select_reports
from releases.gates.vex import describe_suppressed, get_vex_statements, suppress_findings
from releases.model_review.cards.card_state import ModelCardState
from releases.models import ReleaseItem
from releases.reasons.params import GateParams
from releases.reasons.reason import Actor
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.model_metrics import add_registry_metrics
from releases.rules.gates.running_vulnerabilities import ignore_vulnerabilities


class _VexResult(NamedTuple):
    """The reports without the suppressed findings, and the VEX documents that were read for them."""

    reports: Sequence[GateReport]
    documents: CurrentReports = NO_REPORTS
    note: str = ""
    has_ignored_document: bool = False


def evaluate_report_gate(
    gate: Gate,
    item: ReleaseItem,
    item_data: GateItem,
    gate_inputs: GateInputs,
    card: ModelCardState | None,
) -> GateFinding:
    reports = NO_REPORTS
    if gate.evidence:
        reports = gate_inputs.reports[item.artifact_version_id, gate.evidence]
    vex = _apply_vex(gate, item, item_data, reports, gate_inputs)
    gate_reports = _without_ignored_vulnerabilities(gate, item, vex.reports, gate_inputs)
    evaluate = partial(
        evaluate_on_reports,
        gate,
        item_data,
        context=gate_inputs.context,
        now=TIME_BEFORE_ANY_EXPIRY if gate_inputs.ignores_expiry else gate_inputs.at,
        card=card.gate_input if card else None,
        missing=reports.missing,
    )
    finding = GateFinding(
        gate.name,
        item,
        evaluate(gate_reports).with_note(after=vex.note),
        reports.newest,
        _find_expiry(gate, reports, vex, card),
        reports,
        vex_reports=vex.documents if vex.note else NO_REPORTS,
        inputs=_list_inputs(vex, card),
        sources=reports.rows,
        params=GateParams(has_ignored_vex=True) if vex.has_ignored_document else GateParams(),
        actor=_get_actor(gate, item_data, card),
    )
    if gate_inputs.comparisons is None or not gate.reads_model_metrics:
        return finding
    own_reports = select_reports(gate, gate_reports)
    return add_registry_metrics(
        finding, gate, item_data, own_reports, gate_inputs.comparisons, evaluate
    )


def _apply_vex(
    gate: Gate,
    item: ReleaseItem,
    item_data: GateItem,
    reports: CurrentReports,
    gate_inputs: GateInputs,
) -> _VexResult:
    if not gate.excused_by:
        return _VexResult(reports.gate_inputs)
    documents = gate_inputs.reports[item.artifact_version_id, gate.excused_by]
    involvement = gate_inputs.involvement.with_uploaders(gate_inputs.get_uploaders(reports.rows))
    trusted = exclude_self_uploaded_vex(documents, gate_inputs.uploaders, involvement)
    remaining, note = _suppress(reports.gate_inputs, trusted, item_data, gate_inputs.at)
    if trusted == documents.gate_inputs:
        return _VexResult(remaining, documents, note)
    note = f"{note} {IGNORED_VEX_MESSAGE}".strip()
    return _VexResult(remaining, documents, note, has_ignored_document=True)


def _suppress(
    reports: Sequence[GateReport], vex: Sequence[GateReport], item: GateItem, at: datetime
) -> tuple[Sequence[GateReport], str]:
    """Return the reports without the findings suppressed by VEX, and a message that lists those."""
    statements = get_vex_statements(vex, at)
    if not statements:
        return reports, ""
    read = [suppress_findings(report, statements, item) for report in reports]
    suppressed = [result for _, results in read for result in results]
    return [report for report, _ in read], describe_suppressed(suppressed)


def _without_ignored_vulnerabilities(
    gate: Gate, item: ReleaseItem, reports: Sequence[GateReport], gate_inputs: GateInputs
) -> Sequence[GateReport]:
    ignored = gate_inputs.ignored_vulnerabilities.get(item.artifact_version.artifact_id)
    if not ignored or gate.evidence not in SCANNER_KINDS:
        return reports
    return [ignore_vulnerabilities(report, ignored) for report in reports]


def _find_expiry(
    gate: Gate, reports: CurrentReports, vex: _VexResult, card: ModelCardState | None
) -> datetime | None:
    ends = [reports.get_expiry(gate)]
    ends += [row.valid_until for row in vex.documents.rows]
    if card:
        ends.append(card.next_review_at)
    return min(filter(None, ends), default=None)


def _list_inputs(vex: _VexResult, card: ModelCardState | None) -> tuple[str, ...]:
    """Return the digests of what the result depends on, apart from the reports."""
    if card:
        return (card.digest, *vex.documents.digests)
    return tuple(vex.documents.digests)


def _get_actor(gate: Gate, item: GateItem, card: ModelCardState | None) -> str:
    if card:
        return card.actor
    if reads_card(gate) and item.kind == ArtifactKind.MODEL:
        return Actor.CARD_AUTHOR
    return ""
