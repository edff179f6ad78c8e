"""Compare a release's vulnerabilities with those of the deployed versions.

Only finished scans of the same kind are compared. A missing or unfinished scan never counts as zero
vulnerabilities. Long reports list only their most severe findings.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final
from urllib.parse import quote

from catalog.zones import format_local_time
from releases.approvals.duties.manual_evidence import IGNORED_VEX_MESSAGE
from releases.context.change import ChangeContext
from releases.context.gate_inputs import build_gate_item
from releases.context.reports import SEVERE
from releases.gates.gate import Gate
from releases.gates.vex import find_suppressing_statement
from releases.gates.violations import UNLISTED_FINDINGS_MARKER, describe_flaw
from releases.models import GateResult, ReleaseItem, Waiver
from releases.reasons.stored import get_gate_params
from report_formats.discovery import get_evidence_kind, get_scanner_kinds
from report_formats.facts.listed_packages import SCANNERS_UNKNOWN
from report_formats.facts.severity import SEVERITIES
from report_formats.inventory import VULNERABILITY_ID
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
    is_deployed: bool = False
    """Whether the deployed version has it too."""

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
        others: The critical and high findings that are not in ``new``, from all the reports that
            the inventory reads.
        existing_count: The number of findings in both.
        fixed_count: The number of findings only in the deployed versions.
        has_comparison: Whether any scans were compared.
        unscanned: Artifacts, with the scan kind, that lack a scan the deployed version has.
        without_baseline: Artifacts whose deployed version has no comparable scan.
        without_package_scan: Artifacts whose only scan is a SARIF report that names no advisory.
        with_unknown_scanners: Artifacts whose scan may have looked only for secrets or licenses.
        is_truncated: Whether a report was too long to compare in full.
    """

    new: list[VulnerabilityRow] = field(default_factory=list)
    others: list[VulnerabilityRow] = field(default_factory=list)
    existing_count: int = 0
    fixed_count: int = 0
    has_comparison: bool = False
    unscanned: list[str] = field(default_factory=list)
    without_baseline: list[str] = field(default_factory=list)
    without_package_scan: list[str] = field(default_factory=list)
    with_unknown_scanners: list[str] = field(default_factory=list)
    is_truncated: bool = False

    @property
    def has_results(self) -> bool:
        """Whether there are any scan results to show."""
        has_gaps = bool(self.unscanned or self.with_unknown_scanners)
        return bool(self.new or self.others or self.has_comparison or has_gaps)

    @property
    def listed_count(self) -> int:
        return len(self.new) + len(self.others)

    @property
    def unsuppressed(self) -> list[VulnerabilityRow]:
        """The new vulnerabilities that are not suppressed."""
        return [row for row in self.new if not row.suppression]

    @property
    def unsuppressed_others(self) -> list[VulnerabilityRow]:
        """The other critical and high vulnerabilities that are not suppressed."""
        return [row for row in self.others if not row.suppression]

    @property
    def has_nothing_new(self) -> bool:
        """Whether scans were compared, and every critical and high finding was part of that."""
        if not self.has_comparison or self.with_unknown_scanners:
            return False
        return not self.new and all(row.is_deployed for row in self.others)

    @property
    def suppressed(self) -> Mapping[str, list[VulnerabilityRow]]:
        """The suppressed vulnerabilities, grouped by justification."""
        groups = defaultdict(list)
        for row in (*self.new, *self.others):
            groups[row.suppression].append(row)
        return {suppression: rows for suppression, rows in groups.items() if suppression}


def summarize_vulnerabilities(
    context: ChangeContext, gates: Sequence[GateResult], *, has_inventory: bool = True
) -> VulnerabilitySummary:
    """Compare the scans of all artifacts in the release."""
    summary = VulnerabilitySummary()
    for item in sorted(context.items, key=lambda item: item.artifact_version.artifact.name):
        results = [result for result in gates if result.item == item]
        listed = _add_scans(summary, context, results, item)
        if has_inventory:
            summary.others += _build_unlisted_rows(context, results, item, listed)
    for rows in (summary.new, summary.others):
        rows.sort(key=lambda row: (bool(row.suppression), _get_severity_rank(row.flaw)))
    return summary


def _add_scans(
    summary: VulnerabilitySummary,
    context: ChangeContext,
    results: Sequence[GateResult],
    item: ReleaseItem,
) -> set[str]:
    """Add one artifact's scans to the summary, and return the critical and high IDs that they list."""
    version = item.artifact_version
    name = version.artifact.name
    running = context.applied_version_ids.get(version.artifact_id)
    listed: set[str] = set()
    covers_packages = []
    for kind in get_scanner_kinds():
        release_report = _get_finished_report(context, version.pk, kind)
        deployed_report = _get_finished_report(context, running, kind) if running else None
        if release_report is None:
            _append_if(summary.unscanned, f"{name} ({kind.title})", deployed_report is not None)
            continue
        if SCANNERS_UNKNOWN in release_report.facts:
            summary.with_unknown_scanners.append(name)
            continue
        rows = _build_rows(context, results, item, kind, release_report)
        listed.update(_iter_ids(rows))
        covers_packages.append(
            kind.kind != "sarif" or any(VULNERABILITY_ID.search(row.flaw.id) for row in rows)
        )
        if deployed_report is None:
            _append_if(summary.without_baseline, name, running is not None)
            summary.new += rows
        else:
            _compare_reports(summary, kind, rows, release_report, deployed_report)
    if covers_packages and not any(covers_packages):
        summary.without_package_scan.append(name)
    return listed


def _iter_ids(rows: Sequence[VulnerabilityRow]) -> Iterator[str]:
    """A SARIF rule ID can contain the ID of a vulnerability."""
    for row in rows:
        if row.flaw.severity in SEVERE:
            yield from (row.flaw.id, *VULNERABILITY_ID.findall(row.flaw.id))


def _build_unlisted_rows(
    context: ChangeContext, results: Sequence[GateResult], item: ReleaseItem, listed: set[str]
) -> list[VulnerabilityRow]:
    """Return what only the inventory has: from SBOMs, and long, unfinished or release-wide scans."""
    version, kind = item.artifact_version, get_evidence_kind("vulnerabilities")
    return [
        VulnerabilityRow(
            flaw, version.artifact.name, _describe_waivers(context, results, item, kind, flaw)
        )
        for version_id, flaw in dict.fromkeys(context.reports.severe_findings)
        if version_id == version.pk and flaw.id not in listed
    ]


def _build_rows(
    context: ChangeContext,
    results: Sequence[GateResult],
    item: ReleaseItem,
    kind: Kind,
    report: Parsed,
) -> list[VulnerabilityRow]:
    """Build the rows, with the suppressions that the policy's gates accept."""
    name, suppressions = (
        item.artifact_version.artifact.name,
        _find_suppressions(context, results, item, kind, report),
    )
    return [
        VulnerabilityRow(
            flaw,
            name,
            suppressions.get(flaw) or _describe_waivers(context, results, item, kind, flaw),
        )
        for flaw in kind.flaws(report.facts)
    ]


def _find_suppressions(
    context: ChangeContext,
    results: Sequence[GateResult],
    item: ReleaseItem,
    kind: Kind,
    report: Parsed,
) -> Mapping[ScanFinding, str]:
    """Describe the VEX suppression of each vulnerability, if a gate accepts VEX."""
    vex_kinds = {gate.excused_by for gate in _get_gates(context, kind) if gate.excused_by}
    statements = [
        as_mapping(statement)
        for vex_kind in vex_kinds
        if (vex_report := context.reports.merged.get((item.artifact_version_id, vex_kind)))
        for statement in as_list(vex_report.facts["excuses"])
    ]
    if not statements or any(map(_has_ignored_vex, results)):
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


def _has_ignored_vex(result: GateResult) -> bool:
    if result.params is None:  # stored by 0.5.0 or earlier
        return IGNORED_VEX_MESSAGE in result.detail
    return get_gate_params(result).get("has_ignored_vex", False)


def _describe_suppression(suppression: Facts) -> str:
    reason = str(suppression.get("justification") or suppression["status"]).replace("_", " ")
    return f"Suppressed by {suppression.get('author') or 'a VEX document without an author'}: {reason}."


def _describe_waivers(
    context: ChangeContext,
    results: Sequence[GateResult],
    item: ReleaseItem,
    kind: Kind,
    flaw: ScanFinding,
) -> str:
    """Describe the waivers that cover the finding, of the gates that check this kind of report."""
    return " ".join(
        f"Waived by {waiver.waived_by.display_name} until "
        f"{format_local_time(waiver.expires_at)}: {waiver.reason}"
        for result in results
        if (waiver := result.waiver)
        and any(gate.name == result.name for gate in _get_gates(context, kind))
        and _covers(waiver, item, flaw)
    )


def _covers(waiver: Waiver, item: ReleaseItem, flaw: ScanFinding) -> bool:
    if not waiver.scope:
        return True
    accepted = waiver.scope.get(str(item.artifact_version_id), {})
    return describe_flaw(flaw) in accepted or UNLISTED_FINDINGS_MARKER in accepted


def _get_gates(context: ChangeContext, kind: Kind) -> list[Gate]:
    return [gate for gate in context.gates.definitions if gate.evidence == kind.kind]


def _compare_reports(
    summary: VulnerabilitySummary,
    kind: Kind,
    rows: Sequence[VulnerabilityRow],
    release_report: Parsed,
    deployed_report: Parsed,
) -> None:
    """Add the release's rows to the summary, and count existing and fixed vulnerabilities."""
    current, previous = kind.flaws(release_report.facts), kind.flaws(deployed_report.facts)
    floor = min(
        _get_truncation_rank(release_report, current),
        _get_truncation_rank(deployed_report, previous),
    )
    unmatched = Counter(
        get_match_key(vulnerability)
        for vulnerability in previous
        if _get_severity_rank(vulnerability) < floor
    )
    for row in rows:
        key, is_compared = get_match_key(row.flaw), _get_severity_rank(row.flaw) < floor
        if is_compared and not unmatched[key]:
            summary.new.append(row)
            continue
        unmatched[key] -= is_compared
        summary.existing_count += is_compared
        if row.flaw.severity in SEVERE:
            summary.others.append(replace(row, is_deployed=is_compared))
    summary.fixed_count += sum(unmatched.values())
    summary.has_comparison = True
    summary.is_truncated |= floor <= _UNRATED_RANK


def _get_truncation_rank(report: Parsed, vulnerabilities: Sequence[ScanFinding]) -> int:
    """Return the first severity rank that may be incomplete, or one past the last if none is."""
    total = report.facts.get("total")
    is_truncated = isinstance(total, int) and total > len(vulnerabilities) and vulnerabilities
    return _get_severity_rank(vulnerabilities[-1]) if is_truncated else _UNRATED_RANK + 1


def _get_finished_report(context: ChangeContext, version: int, kind: Kind) -> Parsed | None:
    report = context.reports.merged.get((version, kind.kind))
    if report is None or report.outcome not in _FINISHED_OUTCOMES or "findings" not in report.facts:
        return None
    return report


def _append_if(names: list[str], name: str, condition: bool) -> None:  # noqa: FBT001 -- private helper
    if condition and name not in names:
        names.append(name)


def _get_severity_rank(vulnerability: ScanFinding) -> int:
    return _SEVERITY_RANKS.get(vulnerability.severity, _UNRATED_RANK)


def get_match_key(vulnerability: ScanFinding) -> tuple[str, str]:
    """Return the ID and location, without the line number, which shifts between versions."""
    file, _, line = vulnerability.where.rpartition(":")
    return vulnerability.id, file if line.isdecimal() else vulnerability.where
