"""Evaluate one gate on all current reports of its kind for one item, so that none hides another."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from common.canonical import Json
from releases.gates import messages
from releases.gates.evaluate import check_report_usable, combine_outcomes, evaluate_gate
from releases.gates.gate import Gate, GateContext, GateItem, GateModelCard, GateOutcome, GateReport
from releases.states import GateVerdict
from report_formats.discovery import get_evidence_kind
from report_formats.kind import list_names
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Parsed

_MAX_LISTED: Final = 5


def evaluate_on_reports(
    gate: Gate,
    item: GateItem,
    reports: Sequence[GateReport],
    context: GateContext,
    now: datetime,
    card: GateModelCard | None = None,
    *,
    missing: Mapping[str, Sequence[int]] = {},
) -> GateOutcome:
    """Evaluate the gate on the merged reports and return the worst result.

    Args:
        missing: check name → the numbers of its missing parts.
    """
    if gate.dataset and reports and not (reports := select_reports(gate, reports)):
        missing = {}
    if len(reports) < 2 and not missing:  # noqa: PLR2004 -- none, or the only one
        return evaluate_gate(gate, item, reports[0] if reports else None, context, now, card)
    results: list[GateOutcome] = []
    usable: list[GateReport] = []
    for report in reports:
        result = check_report_usable(gate, report.kind, item, report, now)
        if result is None or _may_be_inconclusive(report):
            usable.append(report)
        else:
            results.append(result)
    results += [
        GateOutcome(
            GateVerdict.INCONCLUSIVE,
            messages.describe_missing_parts(reports[0].kind, item, check, numbers),
            f"Upload the missing parts, or the complete report under the name {check}.",
        )
        for check, numbers in missing.items()
    ]
    if usable:
        merged = _merge_reports(usable)
        outcomes = [evaluate_gate(gate, item, entry, context, now, card) for entry in merged]
        differ = len({entry.message for entry in outcomes}) > 1
        results += [
            result.with_note(before=f"{merged_report.name}:") if differ else result
            for merged_report, result in zip(merged, outcomes, strict=True)
        ]
    outcome = combine_outcomes(results)
    remedy = (
        _suggest_reruns(reports)
        if outcome.outcome == gate.failure_verdict and not gate.satisfied_by
        else ""
    )
    if outcome.outcome != GateVerdict.PASS and (advice := _explain_paths(reports)):
        remedy = f"{gate.satisfied_by or outcome.satisfied_by} {advice}".strip()
    return replace(
        outcome.with_note(after=_describe_sources(reports)),
        satisfied_by=remedy or outcome.satisfied_by,
        details=outcome.violations,
    )


def select_reports(gate: Gate, reports: Sequence[GateReport]) -> list[GateReport]:
    """Return the reports on the gate's dataset, if it names one."""
    return [row for row in reports if not gate.dataset or row.facts.get("dataset") == gate.dataset]


def _may_be_inconclusive(report: GateReport) -> bool:
    inconclusive = report.outcome == EvidenceOutcome.INCONCLUSIVE
    return inconclusive and get_evidence_kind(report.kind).may_be_silent(report.facts)


def _merge_reports(reports: Sequence[GateReport]) -> list[GateReport]:
    """Merge the reports as far as their kind allows."""
    kind = get_evidence_kind(reports[0].kind)
    parsed = [
        Parsed(report.outcome, report.facts, report.summary, report.name, report.ran)
        for report in reports
    ]
    oldest = min(report.added_at for report in reports)
    signers = [
        signer
        for signer in reports[0].signed_by
        if all(_is_signed_by(signer, other) for other in reports)
    ]
    return [
        GateReport(
            kind.kind,
            merged_report.outcome,
            merged_report.facts,
            oldest,
            None,
            merged_report.summary,
            merged_report.name,
            signers,
        )
        for merged_report in kind.together(parsed)
    ]


def _is_signed_by(signer: Mapping[str, Json], report: GateReport) -> bool:
    return any(signer["trust"] == signature["trust"] for signature in report.signed_by)


def _suggest_reruns(reports: Sequence[GateReport]) -> str:
    """Name the checks to rerun; empty if each report passed on its own."""
    names = [report.name for report in reports if report.outcome != EvidenceOutcome.PASS]
    if not names or len(reports) == 1:
        return ""
    more = f" and {len(names) - _MAX_LISTED} more" if len(names) > _MAX_LISTED else ""
    return (
        f"Fix {', '.join(names[:_MAX_LISTED])}{more} and upload it again; the new report replaces "
        "the old one."
    )


def _explain_paths(reports: Sequence[GateReport]) -> str:
    """Explain how to replace the reports that a later one from another path did not replace."""
    suspects = [report for report in reports if report.outcome != EvidenceOutcome.PASS] or reports
    newest = max(report.id for report in reports)
    earlier = [report for report in suspects if report.paths and report.id != newest][:_MAX_LISTED]
    if not earlier:
        return ""
    names = ", ".join(f"report {report.id} ({_describe_paths(report.paths)})" for report in earlier)
    if any(report.is_earlier_build for report in earlier):  # it cannot be withdrawn from here
        return f"Only a complete rerun from the same path replaces {names}."
    options = " ".join(f"--replaces {report.id}" for report in earlier)
    return (
        f"Only a rerun from the same path replaces {names}. If the check has moved or was removed, "
        f"run gatehouse report FILE {options} in CI."
    )


def _describe_paths(paths: Sequence[str]) -> str:
    return (
        f"upload all of its files in one call{list_names(paths, len(paths))}"
        if paths[1:]
        else paths[0]
    )


def _describe_sources(reports: Sequence[GateReport]) -> str:
    """Describe how many reports were read and which did not pass on their own."""
    not_passed = [report for report in reports if report.outcome != EvidenceOutcome.PASS]
    count = "1 report" if len(reports) == 1 else f"{len(reports)} reports"
    if not not_passed:
        return f"Based on {count}."
    summaries = " ".join(f"{failed.name}: {failed.summary}" for failed in not_passed[:_MAX_LISTED])
    more = f" And {len(not_passed) - _MAX_LISTED} more." if len(not_passed) > _MAX_LISTED else ""
    return f"Based on {count}, of which {len(not_passed)} did not pass: {summaries}{more}"
