"""Composer: `composer audit --format=json` (`composer/composer` src/Composer/Advisory/Auditor.php)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text, texts


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return "advisories" in members and "metadata" not in members


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    unreachable = texts(members.get("unreachable-repositories"))
    return Scan(
        "Composer",
        list(map(_finding, _advisories(members.get("advisories")))),
        suppressed=len(list(_advisories(members.get("ignored-advisories")))),
        reports_fixes=False,
        failure=f"Composer could not ask {unreachable[0]}." if unreachable else "",
    )


def _advisories(by_package: Json) -> Iterator[Facts]:
    """Yield them; PHP writes an empty list where there is no package, and numbers as names of a list."""
    for listed in as_mapping(by_package).values():
        yield from objects(listed if as_list(listed) else list(as_mapping(listed).values()))


def _finding(advisory: Facts) -> Finding:
    cve = text(advisory, "cve")
    return Finding(
        cve or text(advisory, "advisoryId"),
        text(advisory, "packageName"),
        text(advisory, "affectedVersions"),
        severity(advisory.get("severity")),
        aliases=(text(advisory, "advisoryId"),) if cve else (),
    )


READER: Final = Scanner("Composer", _recognises, _read)
