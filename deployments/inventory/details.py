"""The details of one page of matches: packages, time in the environment, approvers and exceptions."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from catalog.models.quarantine import build_quarantines_sql
from common.db.raw_sql import fetch_rows
from deployments.advisories.models import get_advisory_url
from deployments.inventory.acceptances import FindingIndex, load_acceptances
from deployments.inventory.assessment import Assessment, Assessor
from deployments.inventory.coverage import SCAN
from deployments.inventory.feed_coverage import StoredArtifact
from deployments.inventory.feed_matches import load_matches
from deployments.inventory.findings import (
    SEVERITY_ORDER,
    load_findings,
    load_statements,
    load_waivers,
)
from deployments.inventory.matching import PackageMatch
from deployments.inventory.running import Report, RunningArtifact
from deployments.inventory.search import SearchResult
from deployments.models import UNFINISHED
from deployments.models.inventory import FeedCoverage
from models_registry.models import Finding
from releases.models import Waiver
from report_formats.port import Facts

_HISTORY_SQL: Final = f"""
SELECT (
    SELECT since FROM releases_stateitem WHERE state_id = own.id AND version_id = v.id
), r.version, ARRAY(
    SELECT a.person_name FROM releases_approval a
    WHERE a.change_request_id = d.change_request_id AND a.decision = 'approved' AND a.voided_at IS NULL
    ORDER BY a.id
), EXISTS ({build_quarantines_sql("v.digest, r.content_digest", "item.project_id")})
FROM unnest(%(projects)s::bigint[], %(versions)s::bigint[], %(deployments)s::bigint[], %(releases)s::bigint[])
    WITH ORDINALITY AS item (project_id, version_id, deployment_id, release_id, position)
JOIN catalog_artifactversion v ON v.id = item.version_id
LEFT JOIN deployments_deployment d ON d.id = item.deployment_id
LEFT JOIN releases_environmentstate own ON own.environment_id = d.environment_id AND own.deployment_id = d.id
LEFT JOIN releases_release r ON r.id = item.release_id
ORDER BY item.position
"""  # noqa: S608 -- composed of constants


@dataclass
class FoundVulnerability:
    """A vulnerability in a package version. Reports and advisories about it are merged."""

    id: str
    severity: str
    fixed_in: str
    known_exploited: bool
    suppressed_by: str
    """``vex`` or ``scanner``; empty if any report counts it."""
    in_scan: bool = False
    advisory: str = ""
    advisory_url: str = ""
    malware: bool = False
    needs_subscription: bool = False
    accepted_until: datetime | None = None


@dataclass
class FoundPackage:
    """A matching package version."""

    name: str
    ecosystem: str
    version: str
    uncertain: bool
    distribution: str = ""
    matched_as: str = ""
    """The name and version that matched, such as those of the source package, if they differ."""
    vulnerabilities: list[FoundVulnerability] = field(default_factory=list)


@dataclass
class Match:
    """A running artifact that contains the package or vulnerability."""

    item: RunningArtifact
    since: datetime | None
    release: str | None
    approved_by: list[str]
    is_quarantined: bool
    packages: list[FoundPackage] = field(default_factory=list)
    vex: list[Facts] = field(default_factory=list)
    waivers: list[Waiver] = field(default_factory=list)
    scans: list[Report] = field(default_factory=list)
    acceptances: list[Finding] = field(default_factory=list)
    is_from_release_report: bool = False

    @property
    def vulnerabilities(self) -> list[FoundVulnerability]:
        return [entry for package in self.packages for entry in package.vulnerabilities]

    @property
    def severity(self) -> str | None:
        """The highest severity, preferring findings that are not suppressed."""
        entries = [entry for entry in self.vulnerabilities if not entry.suppressed_by]
        severities = [entry.severity for entry in entries or self.vulnerabilities]
        return min(severities, key=SEVERITY_ORDER.index, default=None)

    @property
    def threat(self) -> str:
        """The label for malware or a known exploit, or an empty string."""
        entries = [entry for entry in self.vulnerabilities if not entry.suppressed_by]
        if any(entry.malware for entry in entries):
            return "Malware"
        return "Known exploited" if any(entry.known_exploited for entry in entries) else ""

    @property
    def is_suppressed(self) -> bool:
        """Whether it has findings and all of them are suppressed."""
        entries = self.vulnerabilities
        return bool(entries) and all(entry.suppressed_by for entry in entries)

    @property
    def uncertain(self) -> list[str]:
        """The reasons why this may not be a match."""
        reasons = [
            f"The version ({package.version or 'not stated'}) cannot be compared with the range."
            for package in self.packages
            if package.uncertain
        ]
        if self.item.state in UNFINISHED:
            reasons.append(f"CR-{self.item.number} is still deploying this version.")
        if self.is_from_release_report:
            reasons.append("The report describes the whole release, not only this artifact.")
        return list(dict.fromkeys([*reasons, *(doubt.message for doubt in self.item.doubts)]))


def describe_matches(result: SearchResult, running: Sequence[StoredArtifact]) -> list[Match]:
    """Return the details of some of the result's matches. Runs at most six queries."""
    assessor = _load_assessor(result, running)
    matches = _load_history(running)
    for match in matches:
        packages = _add_packages(match, result)
        for row in assessor.assess(match.item):
            package = packages.get((row.finding.package_id, row.finding.version))
            if package:
                _add_finding(package, row)
                _add_exceptions(match, row)
    return matches


def _add_packages(match: Match, result: SearchResult) -> Mapping[tuple[int, str], FoundPackage]:
    """Add the scans and the matching packages. Return the packages by ID and version."""
    reports = [report for report in match.item.reports if report.id in result.by_report]
    match.is_from_release_report = all(report.is_about_release for report in reports)
    match.scans = [report for report in match.item.reports if report.counts_as == SCAN]
    by_key = _merge_packages(row for report in reports for row in result.by_report[report.id])
    by_name = {(package.name, package.version): package for package in by_key.values()}
    match.packages = [by_name[name] for name in sorted(by_name)]
    return by_key


def _add_exceptions(match: Match, row: Assessment) -> None:
    match.vex += [entry for entry in row.statements if entry not in match.vex]
    match.waivers += [waiver for waiver in row.waivers if waiver not in match.waivers]
    if row.acceptance and row.acceptance not in match.acceptances:
        match.acceptances.append(row.acceptance)


def _load_assessor(result: SearchResult, running: Sequence[StoredArtifact]) -> Assessor:
    matched = [item for item in running if item.feed_coverage != FeedCoverage.OFF]
    if result.aliases:
        findings = load_findings(running, vulnerability_id=result.aliases.rows)
        matches = load_matches(matched, identifiers=result.aliases.identifiers)
    else:
        packages = {match.package_id for rows in result.by_report.values() for match in rows}
        findings = load_findings(running, package_id=packages)
        matches = load_matches(matched, packages=packages)
    acceptances = FindingIndex(load_acceptances({item.location.project_id for item in matched}))
    return Assessor(findings, matches, load_statements(running), load_waivers(running), acceptances)


def _load_history(running: Sequence[RunningArtifact]) -> list[Match]:
    parameters = {
        "projects": [item.location.project_id for item in running],
        "versions": [item.version_id for item in running],
        "deployments": [item.deployment_id for item in running],
        "releases": [item.release_id for item in running],
    }
    rows = fetch_rows(_HISTORY_SQL, parameters)
    return [
        Match(item, since or item.arrived_at, *others)
        for item, (since, *others) in zip(running, rows, strict=True)
    ]


def _merge_packages(matches: Iterable[PackageMatch]) -> Mapping[tuple[int, str], FoundPackage]:
    """Return packages by ID and version. One without an ecosystem joins its namesake that has one."""
    by_name: dict[tuple[str, str], FoundPackage] = {}
    by_key = {}
    for match in sorted(matches, key=lambda match: (match.is_uncertain, not match.ecosystem)):
        is_alias = match.matched_name and (match.matched_name, match.matched_version) != (
            match.name,
            match.version,
        )
        package = FoundPackage(
            match.name,
            match.ecosystem,
            match.version,
            match.is_uncertain,
            match.distribution,
            f"{match.matched_name} {match.matched_version}".strip() if is_alias else "",
        )
        by_key[match.package_id, match.version] = by_name.setdefault(
            (match.name, match.version), package
        )
    return by_key


def _add_finding(package: FoundPackage, row: Assessment) -> None:
    finding = row.finding
    known = next((entry for entry in package.vulnerabilities if entry.id == finding.name), None)
    if known is None:
        known = FoundVulnerability(
            finding.name, finding.severity, "", finding.is_exploited, row.suppressed_by
        )
        package.vulnerabilities.append(known)
    known.severity = min(known.severity, finding.severity, key=SEVERITY_ORDER.index)
    known.fixed_in = known.fixed_in or finding.fixed_in
    known.known_exploited |= finding.is_exploited
    known.suppressed_by = row.suppressed_by and known.suppressed_by
    known.in_scan |= not finding.is_from_feed
    if finding.is_from_feed and (match := finding.match):
        known.advisory, known.advisory_url = match.advisory, get_advisory_url(match.advisory)
        known.fixed_in = match.fixed_in or known.fixed_in
        known.malware, known.needs_subscription = match.is_malware, match.needs_subscription
        known.accepted_until = row.acceptance.accepted_until if row.acceptance else None
