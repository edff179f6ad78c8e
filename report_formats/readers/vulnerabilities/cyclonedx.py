"""Reader for CycloneDX 1.4 to 1.7 `vulnerabilities`, from Grype, Trivy or Dependency-Track."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from report_formats.facts.cvss import score_vector
from report_formats.facts.image_digests import strip_tag_and_digest
from report_formats.facts.severity import SEVERITIES, parse_cvss_2_severity, parse_severity
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.sbom.cyclonedx import iter_components, read
from report_formats.readers.vulnerabilities.base import (
    UNKNOWN_SEVERITY,
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
)

# Analysis states that suppress a vulnerability (`impactAnalysisState` in the specification).
_SUPPRESSED_STATES: Final = frozenset(
    {"resolved", "resolved_with_pedigree", "false_positive", "not_affected"}
)
# Tools that always look for vulnerabilities. Trivy writes an empty list without looking, which is
# its default for this format (`enableSBOM` in its `pkg/flag/options.go`).
_SCANNERS: Final = re.compile(r"grype|dependency-track|dep-?scan", re.IGNORECASE)


def _recognizes(document: Json) -> bool:
    bom = as_mapping(document)
    return bom.get("bomFormat") == "CycloneDX" and "vulnerabilities" in bom


def _read(document: Json) -> VulnerabilityScan:
    bom = as_mapping(document)
    components = {get_text(component, "bom-ref"): component for component in iter_components(bom)}
    vulnerabilities = list(iter_objects(bom.get("vulnerabilities")))
    active = [
        vulnerability
        for vulnerability in vulnerabilities
        if get_text(vulnerability, "analysis", "state") not in _SUPPRESSED_STATES
    ]
    parsed = read(document)
    return VulnerabilityScan(
        "CycloneDX",
        [
            finding
            for vulnerability in active
            for finding in _iter_findings(vulnerability, components)
        ],
        suppressed=len(vulnerabilities) - len(active),
        ignored=[
            finding
            for vulnerability in vulnerabilities
            if get_text(vulnerability, "analysis", "state") in _SUPPRESSED_STATES
            for finding in _iter_findings(vulnerability, components)
        ],
        packages=len(components) or None,
        inconclusive_reason="" if vulnerabilities else _explain_empty_list(bom, components),
        components=parsed.list_packages(),
        about=parsed.about,
        platform=parsed.identify_platform(),
        reports_fixes=False,
        subjects=[name]
        if (name := strip_tag_and_digest(get_text(bom, "metadata", "component", "name")))
        else [],
    )


def _explain_empty_list(bom: Facts, components: Mapping[str, Facts]) -> str:
    """Return why a lack of vulnerabilities proves nothing, or an empty string."""
    if not components:
        return "The document lists no components or vulnerabilities."
    if any(map(_SCANNERS.search, _iter_tool_names(bom))):
        return ""
    return (
        "The document is an SBOM that does not show a search for vulnerabilities. "
        "Upload the scanner's own JSON report."
    )


def _iter_tool_names(bom: Facts) -> Iterator[str]:
    """Since CycloneDX 1.5, the tools are an object with components and services."""
    tools = as_mapping(bom.get("metadata")).get("tools")
    for entries in (tools, *as_mapping(tools).values()):
        yield from (get_text(tool, "name") for tool in iter_objects(entries))


def _get_rating_severity(rating: Facts) -> str | None:
    by_score = parse_cvss_2_severity if rating.get("method") == "CVSSv2" else parse_severity
    return (
        parse_severity(rating.get("severity"))
        or by_score(rating.get("score"))
        or parse_severity(score_vector(get_text(rating, "vector")))
    )


def _iter_findings(
    vulnerability: Facts, components: Mapping[str, Facts]
) -> Iterator[PackageFinding]:
    ratings = list(iter_objects(vulnerability.get("ratings")))
    scores = [score for rating in ratings if (score := to_float(rating.get("score"))) is not None]
    severities = set(map(_get_rating_severity, ratings))
    for affected in list(iter_objects(vulnerability.get("affects"))) or [{}]:
        reference = get_text(affected, "ref")
        component = components.get(reference, {})
        yield PackageFinding(
            get_text(vulnerability, "id"),
            get_text(component, "name") or reference,
            get_text(component, "version"),
            next((severity for severity in SEVERITIES if severity in severities), UNKNOWN_SEVERITY),
            aliases=tuple(
                get_text(alias, "id")
                for alias in iter_objects(as_list(vulnerability.get("references")))
            ),
            purl=get_text(component, "purl"),
            score=max(scores, default=None),
        )


READER: Final = ScannerReader("CycloneDX with vulnerabilities", _recognizes, _read)
