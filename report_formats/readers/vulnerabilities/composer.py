"""Reader for `composer audit --format=json` (`composer/composer` Advisory/Auditor.php)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return "advisories" in report and "metadata" not in report


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    unreachable = get_text_list(report.get("unreachable-repositories"))
    return VulnerabilityScan(
        "Composer",
        list(map(_parse_finding, _iter_advisories(report.get("advisories")))),
        suppressed=len(list(_iter_advisories(report.get("ignored-advisories")))),
        ignored=list(map(_parse_finding, _iter_advisories(report.get("ignored-advisories")))),
        reports_fixes=False,
        failure=f"Composer could not reach {unreachable[0]}." if unreachable else "",
    )


def _iter_advisories(by_package: Json) -> Iterator[Facts]:
    """Yield all advisories. PHP encodes an empty map as a list, and a sparse list as an object."""
    for advisories in as_mapping(by_package).values():
        yield from iter_objects(
            advisories if as_list(advisories) else list(as_mapping(advisories).values())
        )


def _parse_finding(advisory: Facts) -> PackageFinding:
    cve = get_text(advisory, "cve")
    return PackageFinding(
        cve or get_text(advisory, "advisoryId"),
        get_text(advisory, "packageName"),
        get_text(advisory, "affectedVersions"),
        pick_severity(advisory.get("severity")),
        aliases=(get_text(advisory, "advisoryId"),) if cve else (),
    )


READER: Final = ScannerReader("Composer", _recognizes, _read)
