"""Grype: `grype -o json` (`grype/presenter/models/document.go`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.image_names import digests_in, repository_of
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text, texts

_SCHEMA_WITH_KEV: Final = 6


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    first = next(objects(members.get("matches")), {})
    return "matches" in members and (
        "descriptor" in members or "source" in members or "vulnerability" in first
    )


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    matches = list(objects(members.get("matches")))
    nothing = ""
    if _has_ended_distribution(members):
        nothing = (
            "The image's distribution is no longer supported, so that nobody reports flaws in it."
        )
    elif not matches and text(members, "source", "type") == "image":
        # Grype does not say how many packages it saw; an image without a distribution has mostly none.
        nothing = (
            ""
            if text(members, "distro", "name")
            else "Grype saw no distribution and found nothing."
        )
    return Scan(
        "Grype",
        list(map(_finding, matches)),
        suppressed=len(as_list(members.get("ignoredMatches"))),
        nothing_measured=nothing,
        database_at=_built(as_mapping(members.get("descriptor"))),
        tells_exploited=not matches or _knows_exploited(members, matches),
        subjects=_subjects(as_mapping(members.get("source"))),
        about=_about(as_mapping(as_mapping(members.get("source")).get("target"))),
    )


def _knows_exploited(members: Facts, matches: list[Facts]) -> bool:
    """Return whether Grype looked up CISA's catalog: its database has that, and EPSS, since schema 6."""
    schema = text(members, "descriptor", "db", "status", "schemaVersion").removeprefix("v")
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
    flaw, artifact = as_mapping(match.get("vulnerability")), as_mapping(match.get("artifact"))
    fix = as_mapping(flaw.get("fix"))
    scores = [
        number(as_mapping(each.get("metrics")).get("baseScore"))
        for each in objects(flaw.get("cvss"))
    ]
    epss = [number(each.get("epss")) for each in objects(flaw.get("epss"))]
    return Finding(
        text(flaw, "id"),
        text(artifact, "name"),
        text(artifact, "version"),
        severity(flaw.get("severity")),
        aliases=tuple(text(each, "id") for each in objects(match.get("relatedVulnerabilities"))),
        purl=text(artifact, "purl"),
        score=max((score for score in scores if score is not None), default=None),
        fixed_in=", ".join(texts(fix.get("versions"))) if fix.get("state") == "fixed" else "",
        is_exploited=bool(as_list(flaw.get("knownExploited"))),
        epss=max((chance for chance in epss if chance is not None), default=None),
    )


def _has_ended_distribution(members: Facts) -> bool:
    return any(alert == "distro-eol" for alert in _alerts(members))


def _alerts(members: Facts) -> Iterator[str]:
    for package in objects(members.get("alertsByPackage")):
        yield from (text(each, "type") for each in objects(package.get("alerts")))


def _built(descriptor: Facts) -> str:
    database = as_mapping(descriptor.get("db"))
    return text(database, "status", "built") or text(database, "built")


READER: Final = Scanner("Grype", _recognises, _read)
