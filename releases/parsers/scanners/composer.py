"""Reader for `composer audit --format=json` (`composer/composer` Advisory/Auditor.php)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text, texts


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return "advisories" in report and "metadata" not in report


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    unreachable = texts(report.get("unreachable-repositories"))
    return Scan(
        "Composer",
        list(map(_finding, _advisories(report.get("advisories")))),
        suppressed=len(list(_advisories(report.get("ignored-advisories")))),
        reports_fixes=False,
        failure=f"Composer could not reach {unreachable[0]}." if unreachable else "",
    )


def _advisories(by_package: Json) -> Iterator[Facts]:
    """Yield all advisories. PHP encodes an empty map as a list, and a sparse list as an object."""
    for advisories in as_mapping(by_package).values():
        yield from objects(
            advisories if as_list(advisories) else list(as_mapping(advisories).values())
        )


def _finding(advisory: Facts) -> Finding:
    cve = text(advisory, "cve")
    return Finding(
        cve or text(advisory, "advisoryId"),
        text(advisory, "packageName"),
        text(advisory, "affectedVersions"),
        severity(advisory.get("severity")),
        aliases=(text(advisory, "advisoryId"),) if cve else (),
    )


READER: Final = Scanner("Composer", _recognizes, _read)
