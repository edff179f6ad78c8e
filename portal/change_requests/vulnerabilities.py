"""Compare a release's vulnerabilities with those of the deployed versions.

Only finished scans of the same kind are compared. A missing or unfinished scan never counts as zero
vulnerabilities. Long reports list only their most severe findings.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import quote

from catalog.zones import format_local_time
from portal.change_requests.detail import ChangeRequestDetail
from releases.approvals.duties.manual_evidence import IGNORED_VEX_MESSAGE
from releases.evaluation.gate_results import build_gate_item
from releases.gates.gate import Gate
from releases.gates.vex import find_suppressing_statement
from releases.models import ReleaseItem
from report_formats.discovery import get_scanner_kinds
from report_formats.facts.severity import SEVERITIES
from report_formats.kind import Kind, ScanFinding, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts, Parsed

_SEVERITY_RANKS: Final = {name: rank for rank, name in enumerate(SEVERITIES)}
_UNRATED_RANK: Final = len(_SEVERITY_RANKS)
_PUBLIC_ADVISORY_ID: Final = re.compile(r"(?:CVE|GHSA|GO|PYSEC|RUSTSEC|OSV)-[0-9A-Za-z-]+")
_SEVERITY_TONES: Final = {"critical": "bad", "high": "bad", "medium": "warn", "low": "neutral"}
_FINISHED_OUTCOMES: Final = frozenset({EvidenceOutcome.PASS, EvidenceOutcome.FAIL})


@dataclass(frozen=True)
class VulnerabilityRow:
    """A row in the vulnerability list."""

    flaw: ScanFinding
    artifact: str
    suppression: str = ""
    """Who suppressed or waived the vulnerability, and why."""

    @property
    def tone(self) -> str:
        """The badge color for the severity; ``unknown`` if the finding is unrated."""
        return _SEVERITY_TONES.get(self.flaw.severity, "unknown")

    @property
    def url(self) -> str:
        """The OSV page, for public advisories."""
        is_public = _PUBLIC_ADVISORY_ID.fullmatch(self.flaw.id)
        return f"https://osv.dev/vulnerability/{quote(self.flaw.id)}" if is_public else ""


@dataclass
class VulnerabilitySummary:
    """The release's vulnerabilities compared with those of the deployed versions.

    Attributes:
        new: Findings only in the release, most severe first and suppressed ones last. Contains
            all findings if there is no scan to compare with.
        existing_count: The number of findings in both.
        fixed_count: The number of findings only in the deployed versions.
        has_comparison: Whether any scans were compared.
        unscanned: Artifacts, with the scan kind, that lack a scan the deployed version has.
        without_baseline: Artifacts whose deployed version has no comparable scan.
        is_truncated: Whether a report was too long to compare in full.
    """

    new: list[VulnerabilityRow] = field(default_factory=list)
    existing_count: int = 0
    fixed_count: int = 0
    has_comparison: bool = False
    unscanned: list[str] = field(default_factory=list)
    without_baseline: list[str] = field(default_factory=list)
    is_truncated: bool = False

    @property
    def has_results(self) -> bool:
        """Whether there are any scan results to show."""
        return bool(self.new or self.has_comparison or self.unscanned)

    @property
    def unsuppressed(self) -> list[VulnerabilityRow]:
        """The new vulnerabilities that are not suppressed."""
        return [row for row in self.new if not row.suppression]

    @property
    def suppressed(self) -> Mapping[str, list[VulnerabilityRow]]:
        """The suppressed vulnerabilities, grouped by justification."""
        groups = defaultdict(list)
        for row in self.new:
            groups[row.suppression].append(row)
        return {suppression: rows for suppression, rows in groups.items() if suppression}


def summarize_vulnerabilities(detail: ChangeRequestDetail) -> VulnerabilitySummary:
    """Compare the scans of all artifacts in the release, without additional queries."""
    summary = VulnerabilitySummary()
    for item in detail.items:
        version = item.artifact_version
        name = version.artifact.name
        running = detail.deployed_state.by_artifact.get(name)
        for kind in get_scanner_kinds():
            release_report = _get_finished_report(detail, version.pk, kind)
            deployed_report = (
                _get_finished_report(detail, running.version_id, kind) if running else None
            )
            if release_report is None:
                _append_if(summary.unscanned, f"{name} ({kind.title})", deployed_report is not None)
            elif deployed_report is None:
                _append_if(summary.without_baseline, name, running is not None)
                summary.new += _build_rows(
                    detail, item, kind, release_report, kind.flaws(release_report.facts)
                )
            else:
                new = _compare_reports(summary, kind, release_report, deployed_report)
                summary.new += _build_rows(detail, item, kind, release_report, new)
    summary.new.sort(key=lambda row: (bool(row.suppression), _get_severity_rank(row.flaw)))
    return summary


def _build_rows(
    detail: ChangeRequestDetail,
    item: ReleaseItem,
    kind: Kind,
    report: Parsed,
    vulnerabilities: Sequence[ScanFinding],
) -> list[VulnerabilityRow]:
    """Build the rows, with the suppressions that the policy's gates accept."""
    name, suppressions = (
        item.artifact_version.artifact.name,
        _find_suppressions(detail, item, kind, report),
    )
    waived = _describe_waivers(detail, item, kind)
    return [
        VulnerabilityRow(vulnerability, name, suppressions.get(vulnerability, waived))
        for vulnerability in vulnerabilities
    ]


def _find_suppressions(
    detail: ChangeRequestDetail, item: ReleaseItem, kind: Kind, report: Parsed
) -> Mapping[ScanFinding, str]:
    """Describe the VEX suppression of each vulnerability, if a gate accepts VEX."""
    vex_kinds = {gate.excused_by for gate in _get_gates(detail, kind) if gate.excused_by}
    statements = [
        as_mapping(statement)
        for vex_kind in vex_kinds
        if (vex_report := detail.reports.get((item.artifact_version_id, vex_kind)))
        for statement in as_list(vex_report.facts["excuses"])
    ]
    messages = (result.detail for result in detail.gates if result.item_id == item.pk)
    if not statements or any(IGNORED_VEX_MESSAGE in message for message in messages):
        return {}
    subject, findings = build_gate_item(item), map(as_mapping, as_list(report.facts["findings"]))
    suppressions = (
        (vulnerability, find_suppressing_statement(finding, statements, subject))
        for vulnerability, finding in zip(kind.flaws(report.facts), findings, strict=True)
    )
    return {
        vulnerability: _describe_suppression(suppression)
        for vulnerability, suppression in suppressions
        if suppression
    }


def _describe_suppression(suppression: Facts) -> str:
    reason = str(suppression.get("justification") or suppression["status"]).replace("_", " ")
    return f"Suppressed by {suppression.get('author') or 'a VEX document without an author'}: {reason}."


def _describe_waivers(detail: ChangeRequestDetail, item: ReleaseItem, kind: Kind) -> str:
    """Describe the waivers of the gates that check this kind of report."""
    names = {gate.name for gate in _get_gates(detail, kind)}
    waivers = (
        gate.waiver for gate in detail.gates if gate.name in names and gate.item_id == item.pk
    )
    return " ".join(
        f"Waived by {waiver.waived_by.display_name} until "
        f"{format_local_time(waiver.expires_at)}: {waiver.reason}"
        for waiver in waivers
        if waiver
    )


def _get_gates(detail: ChangeRequestDetail, kind: Kind) -> list[Gate]:
    gates = detail.policy.gates if detail.policy else ()
    return [gate for gate in gates if gate.evidence == kind.kind]


def _compare_reports(
    summary: VulnerabilitySummary, kind: Kind, release_report: Parsed, deployed_report: Parsed
) -> list[ScanFinding]:
    """Count existing and fixed vulnerabilities, and return the new ones."""
    new = []
    current, previous = kind.flaws(release_report.facts), kind.flaws(deployed_report.facts)
    floor = min(
        _get_truncation_rank(release_report, current),
        _get_truncation_rank(deployed_report, previous),
    )
    unmatched = Counter(
        _get_match_key(vulnerability)
        for vulnerability in previous
        if _get_severity_rank(vulnerability) < floor
    )
    for vulnerability in current:
        if _get_severity_rank(vulnerability) >= floor:
            continue
        if unmatched[_get_match_key(vulnerability)] > 0:
            unmatched[_get_match_key(vulnerability)] -= 1
            summary.existing_count += 1
        else:
            new.append(vulnerability)
    summary.fixed_count += sum(unmatched.values())
    summary.has_comparison = True
    summary.is_truncated |= floor <= _UNRATED_RANK
    return new


def _get_truncation_rank(report: Parsed, vulnerabilities: Sequence[ScanFinding]) -> int:
    """Return the first severity rank that may be incomplete, or one past the last if none is."""
    total = report.facts.get("total")
    is_truncated = isinstance(total, int) and total > len(vulnerabilities) and vulnerabilities
    return _get_severity_rank(vulnerabilities[-1]) if is_truncated else _UNRATED_RANK + 1


def _get_finished_report(detail: ChangeRequestDetail, version: int, kind: Kind) -> Parsed | None:
    report = detail.reports.get((version, kind.kind))
    if report is None or report.outcome not in _FINISHED_OUTCOMES or "findings" not in report.facts:
        return None
    return report


def _append_if(names: list[str], name: str, condition: bool) -> None:  # noqa: FBT001 -- private helper
    if condition and name not in names:
        names.append(name)


def _get_severity_rank(vulnerability: ScanFinding) -> int:
    return _SEVERITY_RANKS.get(vulnerability.severity, _UNRATED_RANK)


def _get_match_key(vulnerability: ScanFinding) -> tuple[str, str]:
    """Return the ID and location, without the line number, which shifts between versions."""
    file, _, line = vulnerability.where.rpartition(":")
    return vulnerability.id, file if line.isdecimal() else vulnerability.where
