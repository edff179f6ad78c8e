"""Identify what a report found, so that a rerun with the same findings is the same risk."""

from collections.abc import Sequence
from dataclasses import replace

from releases.context.reports import SEVERE
from releases.evidence.current_reports import get_effective_results
from releases.models import Evidence
from releases.reasons.findings import RiskFinding
from releases.rules.vulnerabilities import get_match_key
from report_formats.discovery import get_evidence_kind
from report_formats.kind import AdverseFact, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome


def identify_names(scope: object, names: Sequence[str], count: int) -> list[RiskFinding]:
    """Return a finding for each name, and one for those of ``count`` that a long report leaves out."""
    findings = [RiskFinding.of(scope, name, label=name) for name in names]
    if (unlisted := count - len(findings)) > 0:
        findings.append(RiskFinding.of(scope, unlisted, label=f"{unlisted} without a name"))
    return findings


def identify_adverse_fact(report: Evidence, fact: AdverseFact) -> list[RiskFinding]:
    """The plans of two root modules can have the same address, so the report's name counts."""
    names, count = fact.read(get_effective_results(report).facts)
    scope = (*_get_scope(report), report.name, fact.name)
    return _since_upload(report, identify_names(scope, names, count))


def identify_failures(report: Evidence, *, with_flaws: bool = True) -> list[RiskFinding]:
    """A report that lists no failures is identified by its summary."""
    kind, results, scope = (
        get_evidence_kind(report.kind),
        get_effective_results(report),
        _get_scope(report),
    )
    facts, count = results.facts, results.facts.get("failed")
    if results.outcome != EvidenceOutcome.FAIL:
        names, count = [], 0
    elif kind.names_flaws:
        severe = (flaw for flaw in kind.flaws(facts) if flaw.severity in SEVERE)
        names = [" in ".join(get_match_key(flaw)) for flaw in severe if with_flaws]
        names += [f"{facts['secrets']} secrets"] if facts.get("secrets") else []
    elif kind.lists_failures:
        names = [str(as_mapping(row).get("name")) for row in as_list(facts.get("failures"))]
    else:
        names = [f"{row.name}: {row.message}" for row in kind.rows(facts)]
    findings = identify_names(scope, names, count if isinstance(count, int) else 0)
    findings = findings or [RiskFinding.of(scope, results.summary)]
    # Text from a report can name people.
    label = f"a failed {kind.report}"
    return _since_upload(report, [replace(finding, label=label) for finding in findings])


def _get_scope(report: Evidence) -> tuple[str, int | None]:
    return report.kind, report.artifact_version.artifact_id if report.artifact_version else None


def _since_upload(report: Evidence, findings: Sequence[RiskFinding]) -> list[RiskFinding]:
    return [replace(finding, since=report.added_at) for finding in findings]
