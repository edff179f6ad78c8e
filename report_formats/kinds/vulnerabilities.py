"""Parser for vulnerability reports. All scanners produce the same set of facts."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.listed_packages import SCANNERS_UNKNOWN, encode_packages
from report_formats.facts.severity import SEVERITIES, parse_severity
from report_formats.gate_presets import Preset
from report_formats.inventory import Inventory, ListedFinding, ListedPackage
from report_formats.kind import (
    AdverseFact,
    Kind,
    Row,
    ScanFinding,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
    sum_shared_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_or_xml import read_document
from report_formats.parsing.json_values import to_float
from report_formats.port import Facts, Parsed
from report_formats.readers.sbom import cyclonedx, is_bom
from report_formats.readers.vulnerabilities import SCANNERS, dependency_check, find_scanner
from report_formats.readers.vulnerabilities.base import (
    UNKNOWN_SEVERITY,
    PackageFinding,
    VulnerabilityScan,
)
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
MAX_FINDINGS: Final = 100_000
_SCANNERS_UNKNOWN_NOTE: Final = (
    "The report does not show which scanners ran. Add --list-all-pkgs=false."
)
_MAX_LISTED_FINDINGS: Final = 500
_MAX_TABLE_ROWS: Final = 50
_COUNTED_SEVERITIES: Final = (*SEVERITIES, UNKNOWN_SEVERITY)
_SEVERITY_RANKS: Final = {severity: rank for rank, severity in enumerate(_COUNTED_SEVERITIES)}
_MAX_VALUE_LENGTH: Final = 200


class Vulnerabilities(Kind):
    """The `vulnerabilities` evidence kind: known vulnerabilities in packages, by severity."""

    kind = "vulnerabilities"
    version = "6"
    title = "Vulnerabilities"
    report = "vulnerability report"
    hint = "Vulnerabilities: Trivy, Grype, OSV-Scanner, npm, pip-audit, Snyk and others"
    facts = {
        "critical": "number of critical findings",
        "high": "number of high-severity findings",
        "medium": "number of medium-severity findings",
        "low": "number of low-severity findings",
        "unknown": "number of findings without a severity",
        "total": "total number of findings",
        "fixable": (
            "number of findings with a fixed version, by severity; absent if the format has no "
            "fix data"
        ),
        "suppressed": "number of findings ignored by the scanner's own rules",
        "excused": "number of findings suppressed by VEX statements",
        "packages": "number of scanned packages",
        "known_exploited": "number of known exploited vulnerabilities, if the scanner reports them",
        "highest_epss": "the highest EPSS score, 0 to 1",
        "highest_cvss": "the highest CVSS score, 0 to 10",
        "secrets": "number of secrets found in files, if the scanner looks for them",
        "secrets_without_scan": "the same number, if the report is inconclusive and has secrets",
        SCANNERS_UNKNOWN: "true if the report does not show which scanners ran; else absent",
        "database_at": "date of the scanner's vulnerability database",
        "findings": "the 500 most severe findings",
        "findings_left_out": "number of findings beyond the 500 listed",
    }
    problem_nouns = {
        "critical": ("critical vulnerability", "critical vulnerabilities"),
        "high": ("high-severity vulnerability", "high-severity vulnerabilities"),
        "medium": ("medium-severity vulnerability", "medium-severity vulnerabilities"),
        "low": ("low-severity vulnerability", "low-severity vulnerabilities"),
        "unknown": ("vulnerability without a severity", "vulnerabilities without a severity"),
        "total": ("vulnerability", "vulnerabilities"),
        "secrets": ("exposed secret", "exposed secrets"),
    }
    next_step = "Fix the findings"
    presets = (
        Preset(
            "no-critical-flaw",
            "No critical vulnerabilities, unless suppressed by VEX",
            "evidence.critical == 0 && evidence.unknown == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
        Preset(
            "no-fixable-flaw",
            "No fixable critical or high vulnerabilities",
            "evidence.fixable.critical == 0 && evidence.fixable.high == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
        Preset(
            "no-secret",
            "No secrets in files",
            "has(evidence.secrets) && evidence.secrets == 0",
        ),
        Preset(
            "nothing-exploited",
            "No known exploited vulnerabilities",
            "has(evidence.known_exploited) && evidence.known_exploited == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
    )
    predicate_types = (
        "https://in-toto.io/attestation/vulns/",
        "https://cosign.sigstore.dev/attestation/vuln/",
    )
    columns = ("Vulnerability", "Location")
    names_flaws = True
    first_facts = (*_COUNTED_SEVERITIES, "total", "suppressed", "packages")
    facts_for_rules = ("fixable",)
    adverse_facts = (
        AdverseFact("known_exploited", "Known exploited vulnerabilities", is_serious=True),
        # Otherwise, secrets make the report fail, which is a risk of its own.
        AdverseFact("secrets_without_scan", "Secrets in files", is_serious=True),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        """Match a report that exactly one scanner reader recognizes, unless it is an SBOM."""
        if look.root:
            return dependency_check.NAMESPACE in look.namespace
        scanner = find_scanner(look.document)
        return scanner is not None and not (is_bom(look.document) and "components" in look.members)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_document(
            stream,
            limit=min(limit, MAX_REPORT_BYTES),
            from_xml={"bom": cyclonedx.from_xml, "analysis": dependency_check.from_xml},
            left_out=dependency_check.SKIPPED_ELEMENTS,
        )
        scanner = find_scanner(document)
        if scanner is None:
            supported = ", ".join(scanner.name for scanner in SCANNERS)
            raise EvidenceRejected(
                f"The scanner's report format is not supported. Supported scanners: {supported}. "
                "Most other scanners can write SARIF, which you can upload as kind sarif."
            )
        scan = scanner.read(document)
        if len(scan.findings) > MAX_FINDINGS:
            raise EvidenceRejected(f"The report has more than {MAX_FINDINGS:,} findings.")
        facts = _build_facts(scan)
        outcome, summary = _evaluate_outcome(scan, facts)
        return Parsed(
            outcome,
            facts,
            summary,
            scan.tool,
            ran=encode_packages(scan.components) if scan.are_scanners_unknown else b"",
            about=scan.about,
            also=scan.also,
            tools=(scan.tool,),
            subjects=scan.subjects,
            platform=scan.platform,
            inventory=Inventory(scan.components, scan.list_findings()),
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the reports. A vulnerability found by two scanners counts twice."""
        facts = sum_facts(reports, (*_COUNTED_SEVERITIES, "total", "excused"))
        fixable = [
            Parsed(report.outcome, as_mapping(report.facts["fixable"]), "") for report in reports
        ]
        facts["fixable"] = sum_shared_facts(fixable, _COUNTED_SEVERITIES)
        facts |= sum_shared_facts(reports, ("suppressed", "known_exploited", "packages", "secrets"))
        findings = [finding for report in reports for finding in as_list(report.facts["findings"])]
        findings.sort(key=lambda finding: _SEVERITY_RANKS[str(as_mapping(finding)["severity"])])
        facts["findings"] = findings[:_MAX_LISTED_FINDINGS]
        ran = b""
        if all(SCANNERS_UNKNOWN in report.facts for report in reports):
            facts[SCANNERS_UNKNOWN], ran = True, b"".join(report.ran for report in reports)
        outcome, summary = get_worst_outcome(reports), join_summaries(reports)
        return [Parsed(outcome, facts, summary, get_shared_name(reports), ran)]

    def rows(self, facts: Facts) -> Sequence[Row]:
        return [
            Row(
                str(finding.get("id", "no id")),
                f"{finding['severity']} in {_format_package(finding)}",
            )
            for finding in map(as_mapping, as_list(facts["findings"])[:_MAX_TABLE_ROWS])
        ]

    def flaws(self, facts: Facts) -> Sequence[ScanFinding]:
        return [
            ScanFinding(
                str(finding.get("id", "no id")),
                str(finding["severity"]),
                str(finding.get("package", "")),
                _format_versions(finding),
            )
            for finding in map(as_mapping, as_list(facts["findings"]))
        ]

    def recover_inventory(self, facts: Facts) -> tuple[Inventory, bool]:
        findings = [
            ListedFinding(
                str(finding.get("id", "")),
                ListedPackage(
                    str(finding.get("package", "")),
                    str(finding.get("version", "")),
                    str(finding.get("purl", "")),
                ),
                str(finding["severity"]),
                tuple(map(str, as_list(finding.get("aliases")))),
                str(finding.get("fixed_in", "")),
                bool(finding.get("known_exploited")),
            )
            for finding in map(as_mapping, as_list(facts.get("findings")))
        ]
        is_complete = len(findings) == facts.get("total") and not facts.get("suppressed")
        return Inventory(findings=findings), is_complete

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Return a note if the scanners are unknown, or the gate ignores findings without a severity."""
        if SCANNERS_UNKNOWN in facts:
            return _SCANNERS_UNKNOWN_NOTE
        if not facts.get("unknown") or {"unknown", "total"} & set(names):
            return ""
        return f"{facts['unknown']} more have no severity."


def _build_facts(scan: VulnerabilityScan) -> dict[str, Json]:
    findings = _deduplicate(scan.findings)
    counts = Counter(finding.severity for finding in findings)
    fixable = Counter(finding.severity for finding in findings if finding.fixed_in)
    facts: dict[str, Json] = {
        **{name: counts[name] for name in _COUNTED_SEVERITIES},
        "total": len(findings),
        "fixable": {
            name: fixable[name]
            for name in _COUNTED_SEVERITIES
            if scan.reports_fixes or not counts[name]
        },
        "excused": 0,
        "findings": [_build_finding_facts(finding) for finding in findings[:_MAX_LISTED_FINDINGS]],
        "findings_left_out": max(0, len(findings) - _MAX_LISTED_FINDINGS),
    }
    optional = {"suppressed": scan.suppressed, "packages": scan.packages, "secrets": scan.secrets}
    facts |= {name: count for name, count in optional.items() if count is not None}
    if scan.reports_exploited:
        facts["known_exploited"] = sum(finding.is_exploited for finding in findings)
    if scan.secrets and scan.inconclusive_reason:
        facts["secrets_without_scan"] = scan.secrets
    if scan.are_scanners_unknown and scan.components:
        facts[SCANNERS_UNKNOWN] = True
    if scan.database_at:
        facts["database_at"] = truncate_line(scan.database_at, 40)
    for name, values in (
        ("highest_cvss", [finding.score for finding in findings if finding.score is not None]),
        ("highest_epss", [finding.epss for finding in findings if finding.epss is not None]),
    ):
        if values:
            facts[name] = max(values)
    return facts


def _deduplicate(findings: Iterable[PackageFinding]) -> list[PackageFinding]:
    """Deduplicate findings and sort them by severity. Scanners list one per dependency path."""
    unique: dict[tuple[str, str, str], PackageFinding] = {}
    for finding in sorted(findings, key=_severity_sort_key):
        unique.setdefault((finding.id, finding.package, finding.version), finding)
    return list(unique.values())


def _severity_sort_key(finding: PackageFinding) -> tuple[int, float]:
    return _SEVERITY_RANKS[finding.severity], -(finding.score or 0)


def _build_finding_facts(finding: PackageFinding) -> dict[str, Json]:
    fields: dict[str, Json] = {
        "id": finding.id,
        "package": finding.package,
        "version": finding.version,
        "severity": finding.severity,
        "purl": finding.purl,
        "fixed_in": finding.fixed_in,
    }
    present: dict[str, Json] = {
        name: truncate_line(str(value), _MAX_VALUE_LENGTH)
        for name, value in fields.items()
        if value
    }
    if finding.is_exploited:
        present["known_exploited"] = True
    return {
        **present,
        "aliases": [truncate_line(alias, _MAX_VALUE_LENGTH) for alias in finding.aliases[:20]],
    }


def _format_package(finding: Facts) -> str:
    package = f"{finding.get('package', 'a package')} {finding.get('version', '')}".strip()
    return f"{package}, fixed in {finding['fixed_in']}" if finding.get("fixed_in") else package


def _format_versions(finding: Facts) -> str:
    installed, fixed_in = finding.get("version", ""), finding.get("fixed_in")
    return f"{installed}, fixed in {fixed_in}".lstrip(", ") if fixed_in else str(installed)


def _find_unlisted_severity(scan: VulnerabilityScan, facts: Facts) -> str | None:
    """Return a severity in the scanner's totals that is higher than that of every listed finding."""
    declared = {
        parse_severity(rating) for rating, count in scan.declared.items() if to_float(count)
    }
    for severity in SEVERITIES:
        if facts[severity]:
            break
        if severity in declared:
            return severity
    return None


def _evaluate_outcome(scan: VulnerabilityScan, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if scan.failure:
        return EvidenceOutcome.ERROR, truncate_line(scan.failure, 400)
    if severity := _find_unlisted_severity(scan, facts):
        return EvidenceOutcome.ERROR, (
            f"The totals of {scan.tool} include {severity} findings, but the report lists none. "
            "Upload the unfiltered report."
        )
    if scan.inconclusive_reason:
        return EvidenceOutcome.INCONCLUSIVE, scan.inconclusive_reason
    counts = [f"{facts[name]} {name}" for name in _COUNTED_SEVERITIES if facts[name]]
    summary = f"{scan.tool} found {', '.join(counts) or 'no known vulnerabilities'}."
    if scan.are_scanners_unknown:
        summary += f" {_SCANNERS_UNKNOWN_NOTE}"
    if scan.secrets:
        summary += f" It also found {scan.secrets} secret{'s'[: scan.secrets > 1]} in files."
    has_failed = facts["critical"] or facts["high"] or scan.secrets
    return (EvidenceOutcome.FAIL if has_failed else EvidenceOutcome.PASS), summary
