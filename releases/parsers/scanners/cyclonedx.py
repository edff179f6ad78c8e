"""CycloneDX with `vulnerabilities` (1.4 to 1.7), as Grype, Trivy and Dependency-Track write it."""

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

#: What its own analysis says is none: specification, `impactAnalysisState`.
_NONE: Final = frozenset({"resolved", "resolved_with_pedigree", "false_positive", "not_affected"})


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return members.get("bomFormat") == "CycloneDX" and "vulnerabilities" in members


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    parts = {text(each, "bom-ref"): each for each in components_of(members)}
    flaws = list(objects(members.get("vulnerabilities")))
    standing = [each for each in flaws if text(each, "analysis", "state") not in _NONE]
    return Scan(
        "CycloneDX",
        [finding for flaw in standing for finding in _findings(flaw, parts)],
        suppressed=len(flaws) - len(standing),
        packages=len(parts) or None,
        nothing_measured="" if parts or flaws else "The document lists neither component nor flaw.",
        about=read(document).about,
        reports_fixes=False,
        subjects=[name]
        if (name := repository_of(text(members, "metadata", "component", "name")))
        else [],
    )


def _severity(rating: Facts) -> str | None:
    by_score = severity_in_cvss_2 if rating.get("method") == "CVSSv2" else severity_of
    return severity_of(rating.get("severity")) or by_score(rating.get("score"))


def _findings(flaw: Facts, parts: Mapping[str, Facts]) -> Iterator[Finding]:
    ratings = list(objects(flaw.get("ratings")))
    scores = [score for each in ratings if (score := number(each.get("score"))) is not None]
    rated = set(map(_severity, ratings))
    for affected in list(objects(flaw.get("affects"))) or [{}]:
        reference = text(affected, "ref")
        part = parts.get(reference, {})
        yield Finding(
            text(flaw, "id"),
            text(part, "name") or reference,
            text(part, "version"),
            next((severity for severity in SEVERITIES if severity in rated), UNKNOWN),
            aliases=tuple(text(each, "id") for each in objects(as_list(flaw.get("references")))),
            purl=text(part, "purl"),
            score=max(scores, default=None),
        )


READER: Final = Scanner("CycloneDX with vulnerabilities", _recognises, _read)
