"""Reader for CycloneDX 1.4 to 1.7 `vulnerabilities`, from Grype, Trivy or Dependency-Track."""

from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.boms.cyclonedx import components_of, read
from releases.parsers.image_names import repository_of
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import UNKNOWN, Finding, Scan, Scanner
from releases.parsers.severity import SEVERITIES, severity_in_cvss_2, severity_of
from releases.parsers.values import number, objects, text

# Analysis states that suppress a vulnerability (`impactAnalysisState` in the specification).
_NONE: Final = frozenset({"resolved", "resolved_with_pedigree", "false_positive", "not_affected"})


def _recognizes(document: Json) -> bool:
    bom = as_mapping(document)
    return bom.get("bomFormat") == "CycloneDX" and "vulnerabilities" in bom


def _read(document: Json) -> Scan:
    bom = as_mapping(document)
    components = {text(component, "bom-ref"): component for component in components_of(bom)}
    vulnerabilities = list(objects(bom.get("vulnerabilities")))
    active = [
        vulnerability
        for vulnerability in vulnerabilities
        if text(vulnerability, "analysis", "state") not in _NONE
    ]
    return Scan(
        "CycloneDX",
        [finding for vulnerability in active for finding in _findings(vulnerability, components)],
        suppressed=len(vulnerabilities) - len(active),
        packages=len(components) or None,
        nothing_measured=""
        if components or vulnerabilities
        else "The document lists no components or vulnerabilities.",
        about=read(document).about,
        reports_fixes=False,
        subjects=[name]
        if (name := repository_of(text(bom, "metadata", "component", "name")))
        else [],
    )


def _severity(rating: Facts) -> str | None:
    by_score = severity_in_cvss_2 if rating.get("method") == "CVSSv2" else severity_of
    return severity_of(rating.get("severity")) or by_score(rating.get("score"))


def _findings(vulnerability: Facts, components: Mapping[str, Facts]) -> Iterator[Finding]:
    ratings = list(objects(vulnerability.get("ratings")))
    scores = [score for rating in ratings if (score := number(rating.get("score"))) is not None]
    severities = set(map(_severity, ratings))
    for affected in list(objects(vulnerability.get("affects"))) or [{}]:
        reference = text(affected, "ref")
        component = components.get(reference, {})
        yield Finding(
            text(vulnerability, "id"),
            text(component, "name") or reference,
            text(component, "version"),
            next((severity for severity in SEVERITIES if severity in severities), UNKNOWN),
            aliases=tuple(
                text(alias, "id") for alias in objects(as_list(vulnerability.get("references")))
            ),
            purl=text(component, "purl"),
            score=max(scores, default=None),
        )


READER: Final = Scanner("CycloneDX with vulnerabilities", _recognizes, _read)
