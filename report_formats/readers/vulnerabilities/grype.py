"""Reader for `grype -o json` (`grype/presenter/models/document.go`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests, strip_tag_and_digest
from report_formats.inventory import ListedPackage
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_fields,
    get_text_list,
    iter_objects,
    to_float,
)
from report_formats.port import Facts
from report_formats.readers.sbom.syft import read_platform
from report_formats.readers.source_packages import format_source
from report_formats.readers.vulnerabilities.base import (
    END_OF_LIFE_MESSAGE,
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

_SCHEMA_WITH_KEV: Final = 6


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    first = next(iter_objects(report.get("matches")), {})
    return "matches" in report and (
        "descriptor" in report or "source" in report or "vulnerability" in first
    )


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    matches = list(iter_objects(report.get("matches")))
    empty_reason = ""
    if _is_distribution_eol(report):
        empty_reason = END_OF_LIFE_MESSAGE
    elif not matches and get_text(report, "source", "type") == "image":
        # Grype reports no package count. An image without a distribution usually has no packages.
        empty_reason = (
            ""
            if get_text(report, "distro", "name")
            else "Grype detected no distribution and found no vulnerabilities."
        )
    ignored = list(iter_objects(report.get("ignoredMatches")))
    image = as_mapping(as_mapping(report.get("source")).get("target"))
    return VulnerabilityScan(
        "Grype",
        list(map(_parse_finding, matches)),
        suppressed=len(as_list(report.get("ignoredMatches"))),
        ignored=list(map(_parse_finding, ignored)),
        components=[package for match in (*matches, *ignored) for package in _iter_sources(match)],
        inconclusive_reason=empty_reason,
        database_at=_get_database_date(as_mapping(report.get("descriptor"))),
        reports_exploited=not matches or _has_kev_data(report, matches),
        subjects=_get_subjects(as_mapping(report.get("source"))),
        about=_get_image_digests(image),
        platform=read_platform(image),
    )


def _has_kev_data(report: Facts, matches: list[Facts]) -> bool:
    """Return whether Grype checked CISA's KEV catalog, which its database includes since schema 6."""
    schema = get_text(report, "descriptor", "db", "status", "schemaVersion").removeprefix("v")
    return (to_float(schema.partition(".")[0]) or 0) >= _SCHEMA_WITH_KEV or any(
        {"knownExploited", "epss", "risk"} & as_mapping(match.get("vulnerability")).keys()
        for match in matches
    )


def _get_subjects(source: Facts) -> list[str]:
    image = strip_tag_and_digest(get_text(source, "target", "userInput"))
    name = (
        f"{image} {get_text(source, 'target', 'architecture')}"
        if image
        else get_text(source, "target")
    )
    return [name] if name else []


def _get_image_digests(target: Facts) -> tuple[str, ...]:
    names = get_text_list(target.get("repoDigests"))
    return extract_image_digests([*names, f"@{get_text(target, 'manifestDigest')}"])


def _iter_sources(match: Facts) -> Iterator[ListedPackage]:
    artifact = as_mapping(match.get("artifact"))
    for upstream in iter_objects(artifact.get("upstreams")):
        name, version, purl = get_text_fields(artifact, "name", "version", "purl")
        source = format_source(get_text(upstream, "name"), get_text(upstream, "version"))
        yield ListedPackage(name, version, purl, source=source)


def _parse_finding(match: Facts) -> PackageFinding:
    vulnerability, artifact = (
        as_mapping(match.get("vulnerability")),
        as_mapping(match.get("artifact")),
    )
    fix = as_mapping(vulnerability.get("fix"))
    scores = [
        to_float(as_mapping(entry.get("metrics")).get("baseScore"))
        for entry in iter_objects(vulnerability.get("cvss"))
    ]
    epss = [to_float(entry.get("epss")) for entry in iter_objects(vulnerability.get("epss"))]
    return PackageFinding(
        get_text(vulnerability, "id"),
        get_text(artifact, "name"),
        get_text(artifact, "version"),
        pick_severity(vulnerability.get("severity")),
        aliases=tuple(
            get_text(entry, "id") for entry in iter_objects(match.get("relatedVulnerabilities"))
        ),
        purl=get_text(artifact, "purl"),
        score=max((score for score in scores if score is not None), default=None),
        fixed_in=", ".join(get_text_list(fix.get("versions")))
        if fix.get("state") == "fixed"
        else "",
        is_exploited=bool(as_list(vulnerability.get("knownExploited"))),
        epss=max((probability for probability in epss if probability is not None), default=None),
    )


def _is_distribution_eol(report: Facts) -> bool:
    return any(alert == "distro-eol" for alert in _iter_alert_types(report))


def _iter_alert_types(report: Facts) -> Iterator[str]:
    for package in iter_objects(report.get("alertsByPackage")):
        yield from (get_text(alert, "type") for alert in iter_objects(package.get("alerts")))


def _get_database_date(descriptor: Facts) -> str:
    database = as_mapping(descriptor.get("db"))
    return get_text(database, "status", "built") or get_text(database, "built")


READER: Final = ScannerReader("Grype", _recognizes, _read)
