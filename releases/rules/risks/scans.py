"""The risks in a release's vulnerability scans."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from common.text_lists import join_first
from releases.context.change import ChangeContext
from releases.context.exposure import KnownVulnerability
from releases.context.reports import SEVERE
from releases.gates.limits import tolerates_vulnerability
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.risks.report_findings import get_scope, identify_flaws
from releases.rules.risks.tolerance import (
    find_readers,
    find_tolerated_findings,
    find_tolerating_gates,
    find_undecided,
)
from releases.rules.vulnerabilities import VulnerabilityRow, VulnerabilitySummary
from report_formats.inventory import VULNERABILITY_ID

_MAX_NAMED: Final = 5


def find_scan_warnings(scans: VulnerabilitySummary) -> Iterator[Reason]:
    """Yield the lesser and the suppressed vulnerabilities, and the gaps in the scans."""
    if any(row.flaw.severity not in SEVERE for row in scans.unsuppressed):
        count = len(scans.unsuppressed)
        severities = Counter(row.flaw.severity or "unrated" for row in scans.unsuppressed)
        counts = ", ".join(f"{number} {severity}" for severity, number in severities.items())
        template = "{count} new " if scans.has_comparison else "{count} "
        template += "vulnerabilit{count:plural y,ies}: {severities}."
        risk = Risk.VULNERABILITY(template, count=count, severities=counts)
        yield risk.with_link("#cr-flaws", "View vulnerabilities")
    if scans.unscanned:
        risk = Risk.MISSING_SCAN("No scan of {artifacts}.", artifacts=scans.unscanned)
        yield risk.with_link("#cr-flaws", "View scans")
    if scans.has_results and (names := scans.without_package_scan):
        risk = Risk.MISSING_SCAN(
            "The packages of {artifacts} may not have been scanned.", artifacts=names
        )
        yield risk.with_link("#cr-flaws", "View scans")
    if names := scans.with_unknown_scanners:
        risk = Risk.MISSING_SCAN(
            "The Trivy report of {artifacts} does not show that it looked for vulnerabilities.",
            artifacts=names,
        ).with_advice("Scan again with --list-all-pkgs=false.")
        yield risk.with_link("#cr-flaws", "View scans")
    flaws = [row.flaw for rows in scans.suppressed.values() for row in rows]
    if ids := sorted({flaw.id for flaw in flaws if flaw.severity in SEVERE}):
        risk = Risk.SUPPRESSED_VULNERABILITY(
            "Suppressed or waived: {findings}.", findings=join_first(ids)
        )
        yield risk.with_link("#cr-flaws", "View details")


def find_severe_vulnerabilities(
    context: ChangeContext, gates: Sequence[GateFinding], scans: VulnerabilitySummary
) -> Iterator[Reason]:
    """A critical one that already runs stays serious, but needs no new acceptance."""
    unsuppressed = (*scans.unsuppressed, *scans.unsuppressed_others)
    severe = [row for row in unsuppressed if row.flaw.severity in SEVERE]
    undecided = _find_undecided(context, gates, severe) if severe else {}
    for rating in SEVERE:
        rows = [row for row in severe if row.flaw.severity == rating]
        if not rows:
            continue
        names: dict[str, str] = {}
        for row in sorted(rows, key=lambda row: not undecided[row]):
            note = " (already deployed)" if row.is_deployed and not undecided[row] else ""
            names.setdefault(
                row.flaw.id, f"{row.flaw.id} in {row.flaw.where or row.artifact}{note}"
            )
        findings = [finding for row in rows for finding in undecided[row]]
        is_deployed = not findings and all(row.is_deployed for row in rows)
        template = "{rating} vulnerabilit{count:plural y,ies}: {findings}."
        if not all(map(VULNERABILITY_ID.search, names)):  # such as a rule about code
            template = "{rating} finding{count:plural}: {findings}."
        risk = Risk.VULNERABILITY(
            template,
            rating=rating.capitalize(),
            count=len(names),
            is_deployed=is_deployed,
            findings=join_first([*names.values()], _MAX_NAMED),
            named_ids=[*names][:_MAX_NAMED],
        ).with_link("#cr-flaws", "View details")
        yield risk.serious(findings, when=bool(findings) or (is_deployed and rating == "critical"))


def _find_undecided(
    context: ChangeContext, gates: Sequence[GateFinding], rows: Sequence[VulnerabilityRow]
) -> dict[VulnerabilityRow, list[RiskFinding]]:
    """The inventory has every vulnerability in a package. Findings in code are only in their reports."""
    indexed: dict[tuple[str, str], list[KnownVulnerability]] = defaultdict(list)
    for known in context.exposure.vulnerabilities:
        if not known.is_from_feed:
            indexed[known.version.artifact.name, known.reported_id].append(known)
    tolerated = find_tolerated_findings(context, gates)
    by_id = {key: find_undecided(group, tolerated, SEVERE) for key, group in indexed.items()}
    if any((row.artifact, row.flaw.id) not in by_id for row in rows):
        by_id = _find_in_reports(context, gates) | by_id
    # The first row with an ID gets all of its findings, so that a rule with many hits adds no work.
    first_rows = {(row.artifact, row.flaw.id): row for row in reversed(rows)}
    return {row: [] for row in rows} | {row: by_id.get(key, []) for key, row in first_rows.items()}


def _find_in_reports(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> dict[tuple[str, str], list[RiskFinding]]:
    """Return the new findings that no gate tolerates, by artifact name and ID."""
    running = {
        (get_scope(row), finding)
        for row in context.exposure.deployed_reports
        for _, finding in identify_flaws(row)
    }
    found = defaultdict(list)
    for version, _, reports in context.reports.adverse:
        if version is None or version not in context.changed:
            continue
        for report in (row for row in reports if not row.replaced_by_id):
            readers = find_tolerating_gates(context, find_readers(gates, report.pk))
            for flaw, finding in identify_flaws(report):
                if not (
                    (get_scope(report), finding) in running
                    or tolerates_vulnerability(readers, flaw.id, flaw.severity)
                ):
                    found[version.artifact.name, flaw.id].append(finding)
    return found
