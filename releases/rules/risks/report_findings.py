"""Identify what a report found, so that a rerun with the same findings is the same risk."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from releases.context.change import ChangeContext
from releases.context.exposure import identify_vulnerability
from releases.context.reports import FAILED_OUTCOMES, SEVERE
from releases.evidence.current_reports import get_effective_results
from releases.evidence.indexing import build_vulnerability
from releases.models import Evidence
from releases.reasons.findings import RiskFinding
from releases.rules.vulnerabilities import get_match_key
from report_formats.discovery import get_evidence_kind
from report_formats.kind import AdverseFact, Kind, ScanFinding, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts


def identify_names(scope: object, names: Sequence[str], count: int) -> list[RiskFinding]:
    """Return a finding for each name, and one for those of ``count`` that a long report leaves out."""
    findings = [RiskFinding.of(scope, name, label=name) for name in names]
    if (unlisted := count - len(findings)) > 0:
        findings.append(RiskFinding.of(scope, unlisted, label=f"{unlisted} without a name"))
    return findings


def identify_adverse_fact(report: Evidence, fact: AdverseFact) -> list[RiskFinding]:
    """The plans of two root modules can have the same address, so the report's name counts."""
    facts, scope = get_effective_results(report).facts, (*get_scope(report), report.name, fact.name)
    aspects = get_evidence_kind(report.kind).list_serious_aspects(facts)
    findings = [
        *identify_names(scope, *fact.read(facts)),
        *(RiskFinding.of(scope, "aspect", key, label=label) for key, label in aspects.items()),
    ]
    return _since_upload(report, findings)


def identify_flaws(report: Evidence) -> Iterator[tuple[ScanFinding, RiskFinding]]:
    """Yield a scan's severe findings. Line numbers shift, so a rule's hits in one file are counted."""
    kind, facts = get_evidence_kind(report.kind), get_effective_results(report).facts
    if not (kind.names_flaws and "findings" in facts):
        return
    counts = Counter[tuple[str, str]]()
    for flaw, entry in zip(
        kind.flaws(facts), map(as_mapping, as_list(facts["findings"])), strict=False
    ):
        if flaw.severity not in SEVERE:
            continue
        key = get_match_key(flaw)
        counts[key] += 1
        for level in sorted({flaw.severity, "high"}):
            if "package" in entry:
                name = build_vulnerability(flaw.id, map(str, as_list(entry.get("aliases"))))["name"]
                yield flaw, identify_vulnerability(name, flaw.where, level, report.added_at)
            else:
                identity = (get_scope(report), key, counts[key], level)
                yield flaw, RiskFinding.of(*identity, label=" in ".join(key), since=report.added_at)


def identify_failures(report: Evidence, *, with_flaws: bool = True) -> list[RiskFinding]:
    """A report that lists no failures is identified by its summary."""
    kind, results = get_evidence_kind(report.kind), get_effective_results(report)
    has_finished, count = results.outcome == EvidenceOutcome.FAIL, results.facts.get("failed")
    flaws = (
        [finding for _, finding in identify_flaws(report)] if with_flaws and has_finished else []
    )
    names = _name_failures(kind, results.facts) if has_finished else []
    others = identify_names(get_scope(report), names, count if isinstance(count, int) else 0)
    if not (flaws or others):
        others = [RiskFinding.of(get_scope(report), results.summary)]
    label = f"a failed {kind.report}"  # text from a report can name people
    return flaws + _since_upload(report, [replace(finding, label=label) for finding in others])


def find_deployed_failures(context: ChangeContext, report: Evidence) -> set[RiskFinding]:
    """Return what the same kind of check found in the deployed content."""
    return {
        finding
        for row in context.exposure.deployed_reports
        if get_scope(row) == get_scope(report) and row.outcome in FAILED_OUTCOMES
        for finding in identify_failures(row)
    }


def _name_failures(kind: Kind, facts: Facts) -> list[str]:
    if kind.names_flaws:
        return [f"{facts['secrets']} secrets"] if facts.get("secrets") else []
    if kind.lists_failures:
        return [str(as_mapping(row).get("name")) for row in as_list(facts.get("failures"))]
    return [f"{row.name}: {row.message}" for row in kind.rows(facts)]


def get_scope(report: Evidence) -> tuple[str, int | None]:
    return report.kind, report.artifact_version.artifact_id if report.artifact_version else None


def _since_upload(report: Evidence, findings: Sequence[RiskFinding]) -> list[RiskFinding]:
    return [replace(finding, since=report.added_at) for finding in findings]
