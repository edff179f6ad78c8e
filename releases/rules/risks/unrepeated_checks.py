"""The risks in the reports of an earlier commit that the change includes, if their job did not run again."""

from collections.abc import Iterator
from typing import Final

from common.text_lists import join_first
from releases.context.change import ChangeContext
from releases.context.reports import FAILED_OUTCOMES
from releases.evidence.current_reports import get_effective_results, get_report_label
from releases.models import Evidence, ReportNameSource
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.failed_reports import describe_results
from releases.rules.risks.report_findings import (
    find_deployed_failures,
    identify_adverse_fact,
    identify_failures,
)
from report_formats.discovery import get_evidence_kind

_MAX_NAMED: Final = 100
"""A plan lists this many resources."""


def find_unrepeated_checks(context: ChangeContext) -> Iterator[Reason]:
    """Other rules report those of the same commit."""
    inherited = {report for row in context.reports.adverse for report in row.reports}
    for report in context.reports.unrepeated:
        if report in inherited or not (findings := _identify_findings(context, report)):
            continue
        risk = Risk.UNREPEATED_CHECK(
            "This change includes {subject}, whose {kind} “{name}” was not repeated. "
            "{detail} Findings: {findings}.",
            subject=report.artifact_version or f"release {report.release}",
            kind=get_evidence_kind(report.kind).report,
            name=_name_job(report),
            detail=describe_results(report),
            findings=join_first(list(dict.fromkeys(row.label for row in findings)), _MAX_NAMED),
            report=report.pk,
        )
        yield risk.with_link(report.get_absolute_url(), "View report").serious(findings)


def _name_job(report: Evidence) -> str:
    if report.named_by == ReportNameSource.SENDER:
        return report.name
    return report.path or get_report_label(report)


def _identify_findings(context: ChangeContext, report: Evidence) -> list[RiskFinding]:
    kind, results = get_evidence_kind(report.kind), get_effective_results(report)
    if kind.describes_one_build:
        return []
    findings = []
    if results.outcome in FAILED_OUTCOMES:
        running = find_deployed_failures(context, report)
        findings += [row for row in identify_failures(report) if row not in running]
    # A scan's known exploited vulnerabilities are among its failures.
    for fact in () if kind.names_flaws else kind.adverse_facts:
        if fact.is_serious and fact.describe(results.facts):
            findings += identify_adverse_fact(report, fact)
    return findings
