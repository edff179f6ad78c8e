"""Reader for `grype -o json` (`grype/presenter/models/document.go`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.image_names import digests_in, repository_of
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text, texts

_SCHEMA_WITH_KEV: Final = 6


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    first = next(objects(report.get("matches")), {})
    return "matches" in report and (
        "descriptor" in report or "source" in report or "vulnerability" in first
    )


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    matches = list(objects(report.get("matches")))
    empty_reason = ""
    if _has_ended_distribution(report):
        empty_reason = (
            "The image's distribution is end-of-life, so its vulnerabilities are no longer "
            "reported."
        )
    elif not matches and text(report, "source", "type") == "image":
        # Grype reports no package count. An image without a distribution usually has no packages.
        empty_reason = (
            ""
            if text(report, "distro", "name")
            else "Grype detected no distribution and found no vulnerabilities."
        )
    return Scan(
        "Grype",
        list(map(_finding, matches)),
        suppressed=len(as_list(report.get("ignoredMatches"))),
        nothing_measured=empty_reason,
        database_at=_built(as_mapping(report.get("descriptor"))),
        tells_exploited=not matches or _knows_exploited(report, matches),
        subjects=_subjects(as_mapping(report.get("source"))),
        about=_about(as_mapping(as_mapping(report.get("source")).get("target"))),
    )


def _knows_exploited(report: Facts, matches: list[Facts]) -> bool:
    """Return whether Grype checked CISA's KEV catalog, which its database includes since schema 6."""
    schema = text(report, "descriptor", "db", "status", "schemaVersion").removeprefix("v")
    return (number(schema.partition(".")[0]) or 0) >= _SCHEMA_WITH_KEV or any(
        {"knownExploited", "epss", "risk"} & as_mapping(match.get("vulnerability")).keys()
        for match in matches
    )


def _subjects(source: Facts) -> list[str]:
    image = repository_of(text(source, "target", "userInput"))
    name = f"{image} {text(source, 'target', 'architecture')}" if image else text(source, "target")
    return [name] if name else []


def _about(target: Facts) -> tuple[str, ...]:
    names = texts(target.get("repoDigests"))
    return digests_in([*names, f"@{text(target, 'manifestDigest')}"])


def _finding(match: Facts) -> Finding:
    vulnerability, artifact = (
        as_mapping(match.get("vulnerability")),
        as_mapping(match.get("artifact")),
    )
    fix = as_mapping(vulnerability.get("fix"))
    scores = [
        number(as_mapping(entry.get("metrics")).get("baseScore"))
        for entry in objects(vulnerability.get("cvss"))
    ]
    epss = [number(entry.get("epss")) for entry in objects(vulnerability.get("epss"))]
    return Finding(
        text(vulnerability, "id"),
        text(artifact, "name"),
        text(artifact, "version"),
        severity(vulnerability.get("severity")),
        aliases=tuple(text(entry, "id") for entry in objects(match.get("relatedVulnerabilities"))),
        purl=text(artifact, "purl"),
        score=max((score for score in scores if score is not None), default=None),
        fixed_in=", ".join(texts(fix.get("versions"))) if fix.get("state") == "fixed" else "",
        is_exploited=bool(as_list(vulnerability.get("knownExploited"))),
        epss=max((probability for probability in epss if probability is not None), default=None),
    )


def _has_ended_distribution(report: Facts) -> bool:
    return any(alert == "distro-eol" for alert in _alerts(report))


def _alerts(report: Facts) -> Iterator[str]:
    for package in objects(report.get("alertsByPackage")):
        yield from (text(alert, "type") for alert in objects(package.get("alerts")))


def _built(descriptor: Facts) -> str:
    database = as_mapping(descriptor.get("db"))
    return text(database, "status", "built") or text(database, "built")


READER: Final = Scanner("Grype", _recognizes, _read)
