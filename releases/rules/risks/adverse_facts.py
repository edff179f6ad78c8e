"""The risks in reports that did not fail, such as a plan that deletes resources."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.context.change import ChangeContext
from releases.context.reports import FAILED_OUTCOMES
from releases.evidence.current_reports import get_effective_results
from releases.evidence.related_reports import exclude_rerun_reports
from releases.models import Evidence
from releases.reasons import Reason, Risk
from releases.rules.failed_reports import Replacement, check_successors
from report_formats.discovery import get_evidence_kind

MAX_LISTED: Final = 5


def find_adverse_facts(context: ChangeContext) -> Iterator[Reason]:
    """Yield a risk for each report about changed content, whatever the gates say."""
    risks = [
        risk
        for subject in context.reports.adverse
        if subject.is_changed
        for report, replacement in _find_reports_in_effect(subject.reports)
        if (risk := _build_risk(report, replacement))
    ]
    risks.sort(key=lambda risk: not risk.is_serious)
    yield from risks[:MAX_LISTED]
    if others := risks[MAX_LISTED:]:
        more = Risk.ADVERSE_FACT(
            "{count} more {count:plural report has,reports have} problems.", count=len(others)
        )
        yield more.with_link("#cr-reports", "View reports").serious(when=others[0].is_serious)


def _find_reports_in_effect(
    reports: Sequence[Evidence],
) -> Iterator[tuple[Evidence, Replacement | None]]:
    """As with a failure, only a rerun by CI or by the uploader ends a serious fact."""
    by_id = {row.pk: row for row in reports}
    for row in exclude_rerun_reports([row for row in reports if not row.replaced_by_id], []):
        yield row, None
    for row in reports:
        if (risk := _build_risk(row)) and risk.is_serious:
            yield from check_successors(row, by_id)


def _build_risk(report: Evidence, replacement: Replacement | None = None) -> Reason | None:
    kind, results = get_evidence_kind(report.kind), get_effective_results(report)
    # A failed report is a risk already, so only serious facts are added.
    has_failed = results.outcome in FAILED_OUTCOMES
    facts = [fact for fact in kind.adverse_facts if fact.is_serious or not has_failed]
    texts = {fact: text for fact in facts if (text := fact.describe(results.facts))}
    if not texts:
        return None
    subject = report.artifact_version or f"release {report.release}"
    note = f", replaced by {replacement}" if replacement else ""
    is_serious = replacement != Replacement.OTHER_PATH and any(fact.is_serious for fact in texts)
    risk = Risk.ADVERSE_FACT(
        "{facts} ({kind} for {subject}{note}).",
        facts=". ".join(texts.values()),
        kind=kind.report,
        subject=subject,
        note=note,
        report=report.pk,
    )
    return risk.with_link(report.get_absolute_url(), "View report").serious(when=is_serious)
