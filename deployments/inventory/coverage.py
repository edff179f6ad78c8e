"""Why the reports of a running artifact cannot rule out a package or vulnerability."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from deployments.inventory.running import Doubt, Report, RunningArtifact
from releases.evidence.report_names import find_missing_shards
from releases.models import ReportNameSource
from report_formats.facts.listed_packages import SCANNERS_UNKNOWN
from report_formats.outcomes import EvidenceOutcome

SBOM: Final = "sbom"
SCAN: Final = "vulnerabilities"
_NOUNS: Final = {SBOM: "SBOM", SCAN: "vulnerability scan", "sarif": "SARIF report"}
_MISSING: Final = {
    SBOM: Doubt("no_sbom", "No SBOM was uploaded."),
    SCAN: Doubt("no_scan", "No vulnerability scan was uploaded."),
}
_NO_SCAN_IN_SARIF: Final = Doubt(
    "no_scan",
    "The SARIF report names no CVE or advisory, so it may not be a scan of packages. "
    "Upload the scanner's JSON report.",
)
_UNKNOWN_SCANNERS: Final = Doubt(
    "inconclusive",
    "The Trivy report does not show which scanners ran. Scan again with --list-all-pkgs=false.",
)
KEV_MESSAGE: Final = (
    "The KEV catalog is not current, so more vulnerabilities may be known exploited than are "
    "marked. Ask an administrator to check the advisory feeds."
)
REINDEXING_MESSAGE: Final = (
    "Stored reports are being indexed after an upgrade, so matches may be missing."
)
_USABLE_OUTCOMES: Final = frozenset(
    {EvidenceOutcome.PASS.value, EvidenceOutcome.FAIL.value, SCANNERS_UNKNOWN}
)


def find_gaps(item: RunningArtifact, kind: str, now: datetime) -> list[Doubt]:
    """Return what is missing or unusable among the artifact's reports of one kind."""
    if item.version_id is None:
        return []
    reports = [report for report in item.reports if report.counts_as == kind]
    if not reports and kind == SCAN and any(report.kind == "sarif" for report in item.reports):
        return [_NO_SCAN_IN_SARIF]
    if not reports:
        return [_MISSING[kind]]
    gaps = [gap for report in reports for gap in _iter_report_gaps(report, now)]
    if all(report.outcome == SCANNERS_UNKNOWN for report in reports):
        gaps.append(_UNKNOWN_SCANNERS)
    shards = [
        report.name
        for report in reports
        if "/" in report.name and report.named_by == ReportNameSource.SENDER
    ]
    if shards and find_missing_shards(shards):
        gaps.append(Doubt("incomplete", f"Some shards of the {_NOUNS[kind]} are missing."))
    return gaps


def find_unindexed(item: RunningArtifact) -> list[Doubt]:
    """Return a doubt for each kind of report that the backfill has not reached."""
    return [
        Doubt("not_indexed", f"The {_NOUNS[report.kind]} is not indexed yet.")
        for report in item.reports
        if report.is_complete is None and report.kind in _NOUNS
    ]


def find_missing_cves(item: RunningArtifact) -> list[Doubt]:
    """Return a doubt if the only scans are SARIF reports, which state no aliases, with other IDs."""
    scans = [
        report
        for report in item.reports
        if report.counts_as == SCAN and report.outcome != SCANNERS_UNKNOWN
    ]
    if not scans or any(report.has_only_cves is not False for report in scans):
        return []
    message = "The SARIF report lists advisories without their CVE IDs. Search for the GHSA ID too."
    return [Doubt("incomplete", message)]


def _iter_report_gaps(report: Report, now: datetime) -> Iterator[Doubt]:
    noun = _NOUNS[report.kind]
    if report.is_complete is False:
        message = f"The file of the {noun} is no longer readable, so only part of it is indexed."
        yield Doubt("incomplete", f"{message} Upload it again.")
    if report.outcome not in _USABLE_OUTCOMES:
        yield Doubt("inconclusive", f"The {noun} is empty or inconclusive. Upload a complete one.")
    if report.valid_until is not None and report.valid_until <= now:
        yield Doubt("expired", f"The {noun} has expired.")
