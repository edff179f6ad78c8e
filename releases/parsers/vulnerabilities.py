"""Known vulnerabilities: one set of facts, whichever scanner found them."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.boms import cyclonedx, is_bom
from releases.parsers.bounded_read import clip
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import (
    Flaw,
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    summed_if_known,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.scanners import SCANNERS, dependency_check, scanner_of
from releases.parsers.scanners.port import UNKNOWN, Finding, Scan
from releases.parsers.severity import SEVERITIES, severity_of
from releases.parsers.values import number

LARGEST: Final = 32 * 1024 * 1024
MOST_FINDINGS: Final = 100_000
_LISTED: Final = 500
_SHOWN: Final = 50
_COUNTED: Final = (*SEVERITIES, UNKNOWN)
_RANKS: Final = {severity: rank for rank, severity in enumerate(_COUNTED)}
_LONGEST: Final = 200


class Vulnerabilities(Kind):
    """Facts: critical, high, medium, low, unknown, total, fixable, suppressed, findings and more."""

    kind = "vulnerabilities"
    version = "3"
    title = "Known vulnerabilities"
    report = "report about known vulnerabilities"
    hint = "Vulnerabilities: Trivy, Grype, OSV-Scanner, npm, pip-audit, Snyk and others"
    facts = {
        "critical": "findings that are critical",
        "high": "findings that are high",
        "medium": "findings that are medium",
        "low": "findings that are low",
        "unknown": "findings that nobody graded",
        "total": "all findings",
        "fixable": "of each severity, those with a fixed version; absent where the format does not say",
        "suppressed": "left out by the scanner's own rules",
        "excused": "left out by VEX",
        "packages": "packages that were looked at",
        "known_exploited": "exploited today, where the scanner knows",
        "highest_epss": "the highest EPSS, 0 to 1",
        "highest_cvss": "the highest CVSS, 0 to 10",
        "secrets": "passwords and keys in files, where the scanner looks for them",
        "database_at": "how old the scanner's knowledge is",
        "findings": "the worst 500",
        "findings_left_out": "how many more there are",
    }
    presets = (
        Preset(
            "no-critical-flaw",
            "No critical vulnerability that is not excused",
            "evidence.critical == 0 && evidence.unknown == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
        Preset(
            "no-fixable-flaw",
            "No critical or high vulnerability that could be fixed",
            "evidence.fixable.critical == 0 && evidence.fixable.high == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
        Preset(
            "no-secret",
            "No password or key in a file",
            "has(evidence.secrets) && evidence.secrets == 0",
        ),
        Preset(
            "nothing-exploited",
            "Nothing that is exploited today",
            "has(evidence.known_exploited) && evidence.known_exploited == 0",
            more={"excused_by": "vex", "max_age_hours": 72},
        ),
    )
    predicate_types = (
        "https://in-toto.io/attestation/vulns/",
        "https://cosign.sigstore.dev/attestation/vuln/",
    )
    columns = ("Vulnerability", "Where")
    names_flaws = True
    first_facts = (*_COUNTED, "total", "suppressed", "packages")
    facts_for_rules = ("fixable",)

    def looks_like(self, look: Look) -> bool:
        """Return whether one scanner knows it as its own."""
        if look.root:
            return dependency_check.NAMESPACE in look.namespace
        scanner = scanner_of(look.document)
        return scanner is not None and not (is_bom(look.document) and "components" in look.members)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the findings in `stream`; raise EvidenceRejected for any other report."""
        document = read_document(
            stream,
            limit=min(limit, LARGEST),
            from_xml={"bom": cyclonedx.from_xml, "analysis": dependency_check.from_xml},
            left_out=dependency_check.LEFT_OUT,
        )
        scanner = scanner_of(document)
        if scanner is None:
            known = ", ".join(each.name for each in SCANNERS)
            raise EvidenceRejected(
                f"The report is of no scanner that is known. Known: {known}. Most others can write SARIF, "
                "which is evidence of kind sarif."
            )
        scan = scanner.read(document)
        if len(scan.findings) > MOST_FINDINGS:
            raise EvidenceRejected(f"The report has more than {MOST_FINDINGS:,} findings.")
        facts = _facts(scan)
        outcome, said = _judged(scan, facts)
        return Parsed(
            outcome,
            facts,
            said,
            scan.tool,
            about=scan.about,
            also=scan.also,
            tools=(scan.tool,),
            subjects=scan.subjects,
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum: what two scanners found of one flaw counts for both."""
        facts = summed(reports, (*_COUNTED, "total", "excused"))
        fixable = [Parsed(each.outcome, as_mapping(each.facts["fixable"]), "") for each in reports]
        facts["fixable"] = summed_if_known(fixable, _COUNTED)
        facts |= summed_if_known(reports, ("suppressed", "known_exploited", "packages", "secrets"))
        findings = [one for each in reports for one in as_list(each.facts["findings"])]
        findings.sort(key=lambda one: _RANKS[str(as_mapping(one)["severity"])])
        facts["findings"] = findings[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the worst findings."""
        return [
            Row(str(each.get("id", "no id")), f"{each['severity']} in {_package(each)}")
            for each in map(as_mapping, as_list(facts["findings"])[:_SHOWN])
        ]

    def flaws(self, facts: Facts) -> Sequence[Flaw]:
        """Return the vulnerabilities, the worst first."""
        return [
            Flaw(
                str(each.get("id", "no id")),
                str(each["severity"]),
                str(each.get("package", "")),
                _versions(each),
            )
            for each in map(as_mapping, as_list(facts["findings"]))
        ]

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Say beside a rule that does not ask for it how many findings nobody graded."""
        if not facts.get("unknown") or {"unknown", "total"} & set(names):
            return ""
        return f"{facts['unknown']} more have no severity."


def _facts(scan: Scan) -> dict[str, Json]:
    findings = _distinct(scan.findings)
    counts = Counter(each.severity for each in findings)
    fixable = Counter(each.severity for each in findings if each.fixed_in)
    facts: dict[str, Json] = {
        **{name: counts[name] for name in _COUNTED},
        "total": len(findings),
        "fixable": {
            name: fixable[name] for name in _COUNTED if scan.reports_fixes or not counts[name]
        },
        "excused": 0,
        "findings": [_listed(each) for each in findings[:_LISTED]],
        "findings_left_out": max(0, len(findings) - _LISTED),
    }
    if scan.suppressed is not None:
        facts["suppressed"] = scan.suppressed
    if scan.packages is not None:
        facts["packages"] = scan.packages
    if scan.tells_exploited:
        facts["known_exploited"] = sum(each.is_exploited for each in findings)
    if scan.secrets is not None:
        facts["secrets"] = scan.secrets
    if scan.database_at:
        facts["database_at"] = clip(scan.database_at, 40)
    for name, values in (
        ("highest_cvss", [each.score for each in findings if each.score is not None]),
        ("highest_epss", [each.epss for each in findings if each.epss is not None]),
    ):
        if values:
            facts[name] = max(values)
    return facts


def _distinct(findings: Iterable[Finding]) -> list[Finding]:
    """Return each flaw of each package once, the worst first. Scanners list it once for every way to it."""
    once: dict[tuple[str, str, str], Finding] = {}
    for each in sorted(findings, key=_badness):
        once.setdefault((each.id, each.package, each.version), each)
    return list(once.values())


def _badness(finding: Finding) -> tuple[int, float]:
    return _RANKS[finding.severity], -(finding.score or 0)


def _listed(finding: Finding) -> dict[str, Json]:
    said: dict[str, Json] = {
        "id": finding.id,
        "package": finding.package,
        "version": finding.version,
        "severity": finding.severity,
        "purl": finding.purl,
        "fixed_in": finding.fixed_in,
    }
    shown: dict[str, Json] = {
        name: clip(str(value), _LONGEST) for name, value in said.items() if value
    }
    if finding.is_exploited:
        shown["known_exploited"] = True
    return {**shown, "aliases": [clip(each, _LONGEST) for each in finding.aliases[:20]]}


def _package(finding: Facts) -> str:
    package = f"{finding.get('package', 'a package')} {finding.get('version', '')}".strip()
    return f"{package}, fixed in {finding['fixed_in']}" if finding.get("fixed_in") else package


def _versions(finding: Facts) -> str:
    there, mended = finding.get("version", ""), finding.get("fixed_in")
    return f"{there}, fixed in {mended}".lstrip(", ") if mended else str(there)


def _unlisted_severity(scan: Scan, facts: Facts) -> str | None:
    """Return a severity in the scanner's totals that is worse than every finding it lists."""
    declared = {severity_of(word) for word, count in scan.declared.items() if number(count)}
    for severity in SEVERITIES:
        if facts[severity]:
            break
        if severity in declared:
            return severity
    return None


def _judged(scan: Scan, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if scan.failure:
        return EvidenceOutcome.ERROR, clip(scan.failure, 400)
    if severity := _unlisted_severity(scan, facts):
        return EvidenceOutcome.ERROR, (
            f"The totals of {scan.tool} include {severity} findings, but the report lists none. "
            "Upload the unfiltered report."
        )
    if scan.nothing_measured:
        return EvidenceOutcome.INCONCLUSIVE, scan.nothing_measured
    counts = [f"{facts[name]} {name}" for name in _COUNTED if facts[name]]
    said = f"{scan.tool} found {', '.join(counts) or 'no known vulnerability'}."
    if scan.secrets:
        said += f" It found {scan.secrets} secret{'s'[: scan.secrets > 1]} in files too."
    is_bad = facts["critical"] or facts["high"] or scan.secrets
    return (EvidenceOutcome.FAIL if is_bad else EvidenceOutcome.PASS), said
