"""The risks in reports that did not fail, such as a plan that deletes resources."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.context.change import ChangeContext
from releases.context.reports import FAILED_OUTCOMES, SubjectReports
from releases.evidence.current_reports import get_effective_results
from releases.evidence.related_reports import exclude_rerun_reports
from releases.gates.limits import EXPLOITED, reads_any
from releases.models import Evidence
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.failed_reports import Replacement, check_successors
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.risks.report_findings import identify_adverse_fact
from releases.rules.risks.tolerance import (
    find_readers,
    find_tolerated_findings,
    find_tolerating_gates,
    find_undecided,
)
from report_formats.discovery import get_evidence_kind
from report_formats.kind import AdverseFact

MAX_LISTED: Final = 5


def find_adverse_facts(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """Yield a risk for each report about the change, whatever the gates say."""
    risks = [
        risk for row in context.reports.adverse for risk in _find_in_subject(context, gates, row)
    ]
    risks.sort(key=lambda risk: not risk.is_serious)
    listed = max(MAX_LISTED, sum(risk.is_serious for risk in risks))
    yield from risks[:listed]
    if others := risks[listed:]:
        yield Risk.ADVERSE_FACT(
            "{count} more {count:plural report has,reports have} problems.", count=len(others)
        ).with_link("#cr-reports", "View reports")


def _find_in_subject(
    context: ChangeContext, gates: Sequence[GateFinding], subject: SubjectReports
) -> Iterator[Reason]:
    """A new plan describes the change even if its item's digest stays."""
    for report, replacement in _find_reports_in_effect(subject.reports):
        if not (texts := _describe_facts(report)):
            continue
        risk = Risk.ADVERSE_FACT(
            "{facts} ({kind} for {subject}{note}).",
            facts=". ".join(texts.values()),
            kind=get_evidence_kind(report.kind).report,
            subject=report.artifact_version or f"release {report.release}",
            note=f", replaced by {replacement}" if replacement else "",
            report=report.pk,
        ).with_link(report.get_absolute_url(), "View report")
        is_settled = replacement == Replacement.OTHER_PATH or _was_deployed(
            context, subject, report
        )
        serious = [] if is_settled else [fact for fact in texts if fact.is_serious]
        findings = [
            row for fact in serious for row in _find_undecided(context, gates, report, fact)
        ]
        if subject.is_changed or findings:
            yield risk.serious(findings, when=bool(findings))


def _was_deployed(context: ChangeContext, subject: SubjectReports, report: Evidence) -> bool:
    """Return whether its content runs, and was deployed when the report existed already."""
    return all(
        not step.changes_content
        and any(row.since and report.added_at < row.since for row in step.present)
        for step in context.steps
        if subject.version in {None, step.to}
    )


def _find_undecided(
    context: ChangeContext, gates: Sequence[GateFinding], report: Evidence, fact: AdverseFact
) -> list[RiskFinding]:
    if fact.name == EXPLOITED:
        known = context.exposure.vulnerabilities
        if rows := [row for row in known if row.report_id == report.pk and not row.is_from_feed]:
            return find_undecided(rows, find_tolerated_findings(context, gates), {EXPLOITED})
    readers = find_tolerating_gates(context, find_readers(gates, report.pk))
    parts = [name for name in fact.parts if report.facts.get(name)] or [fact.name]
    is_tolerated = all(
        any(reads_any(gate, {part, fact.name, fact.listed_in}) for gate in readers)
        for part in parts
    )
    return [] if is_tolerated else identify_adverse_fact(report, fact)


def _find_reports_in_effect(
    reports: Sequence[Evidence],
) -> Iterator[tuple[Evidence, Replacement | None]]:
    """As with a failure, only a rerun by CI or by the uploader ends a serious fact."""
    by_id = {row.pk: row for row in reports}
    for row in exclude_rerun_reports([row for row in reports if not row.replaced_by_id], []):
        yield row, None
    for row in reports:
        if any(fact.is_serious for fact in _describe_facts(row)):
            yield from check_successors(row, by_id)


def _describe_facts(report: Evidence) -> dict[AdverseFact, str]:
    """A failed report is a risk already, so only its serious facts are added."""
    kind, results = get_evidence_kind(report.kind), get_effective_results(report)
    has_failed = results.outcome in FAILED_OUTCOMES
    facts = [fact for fact in kind.adverse_facts if fact.is_serious or not has_failed]
    return {fact: text for fact in facts if (text := fact.describe(results.facts))}
