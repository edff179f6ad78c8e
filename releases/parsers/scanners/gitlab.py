"""Reader for GitLab dependency and container scanning reports (`security-report-schemas`)."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text

# Code scans belong to the `sarif` kind. Old reports have no scan type.
_OF_PACKAGES: Final = frozenset(
    {"", "dependency_scanning", "container_scanning", "cluster_image_scanning"}
)


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return {"version", "vulnerabilities"} <= report.keys() and (
        ("scan" in report and text(report, "scan", "type") in _OF_PACKAGES)
        or "dependency_files" in report
    )


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    scan = as_mapping(report.get("scan"))
    files = report.get("dependency_files")
    empty_reason = "The scan found no dependency files." if files == [] else ""
    dependency_count = sum(len(as_list(file.get("dependencies"))) for file in objects(files))
    return Scan(
        text(scan, "scanner", "name") or "a scanner of GitLab",
        list(map(_finding, objects(report.get("vulnerabilities")))),
        packages=dependency_count or None,
        subjects=[kind] if (kind := text(scan, "type")) else [],
        nothing_measured="" if report.get("vulnerabilities") else empty_reason,
        failure="The report states that the scan failed."
        if scan.get("status") == "failure"
        else "",
    )


def _finding(vulnerability: Facts) -> Finding:
    dependency = as_mapping(as_mapping(vulnerability.get("location")).get("dependency"))
    ids = [
        text(identifier, "name") or text(identifier, "value")
        for identifier in objects(vulnerability.get("identifiers"))
    ]
    return Finding(
        next(iter(ids), text(vulnerability, "id")),
        text(dependency, "package", "name"),
        text(dependency, "version"),
        severity(vulnerability.get("severity")),
        aliases=tuple(ids[1:]),
        fixed_in=text(vulnerability, "solution"),
    )


READER: Final = Scanner("GitLab's scanners", _recognizes, _read)
