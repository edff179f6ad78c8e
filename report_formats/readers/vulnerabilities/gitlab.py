"""Reader for GitLab dependency and container scanning reports (`security-report-schemas`)."""

from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

# Code scans belong to the `sarif` kind. Old reports have no scan type.
_PACKAGE_SCAN_TYPES: Final = frozenset(
    {"", "dependency_scanning", "container_scanning", "cluster_image_scanning"}
)


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return (
        {"version", "vulnerabilities"} <= report.keys()
        and ("scan" in report or "dependency_files" in report)
        and get_text(report, "scan", "type") in _PACKAGE_SCAN_TYPES
    )


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    scan = as_mapping(report.get("scan"))
    files = report.get("dependency_files")
    empty_reason = "The scan found no dependency files." if files == [] else ""
    dependency_count = sum(len(as_list(file.get("dependencies"))) for file in iter_objects(files))
    entries = list(iter_objects(report.get("vulnerabilities")))
    images = {get_text(entry, "location", "image") for entry in entries}
    return VulnerabilityScan(
        get_text(scan, "scanner", "name") or "a scanner of GitLab",
        list(map(_parse_finding, entries)),
        packages=dependency_count or None,
        platform=parse_platform(*images),
        subjects=[kind] if (kind := get_text(scan, "type")) else [],
        inconclusive_reason="" if report.get("vulnerabilities") else empty_reason,
        failure="The report states that the scan failed."
        if scan.get("status") == "failure"
        else "",
    )


def _parse_finding(vulnerability: Facts) -> PackageFinding:
    dependency = as_mapping(as_mapping(vulnerability.get("location")).get("dependency"))
    ids = [
        get_text(identifier, "name") or get_text(identifier, "value")
        for identifier in iter_objects(vulnerability.get("identifiers"))
    ]
    return PackageFinding(
        next(iter(ids), get_text(vulnerability, "id")),
        get_text(dependency, "package", "name"),
        get_text(dependency, "version"),
        pick_severity(vulnerability.get("severity")),
        aliases=tuple(ids[1:]),
        fixed_in=get_text(vulnerability, "solution"),
    )


READER: Final = ScannerReader("GitLab's scanners", _recognizes, _read)
