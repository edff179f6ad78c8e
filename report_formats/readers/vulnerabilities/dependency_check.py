"""Reader for OWASP dependency-check JSON and XML (`templates/{json,xml}Report.vsl`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.parsing.xml_tree import Element
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

NAMESPACE: Final = "DependencyCheck"
SKIPPED_ELEMENTS: Final = (
    "evidenceCollected",
    "relatedDependencies",
    "references",
    "vulnerableSoftware",
)
"""Elements that make up most of an XML report and are not needed."""


def _recognizes(document: Json) -> bool:
    return {"reportSchema", "scanInfo"} <= as_mapping(document).keys()


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    scan_info = as_mapping(report.get("scanInfo"))
    packages = list(iter_objects(report.get("dependencies")))
    exceptions = as_list(scan_info.get("analysisExceptions"))
    return VulnerabilityScan(
        "dependency-check",
        [finding for package in packages for finding in _iter_findings(package)],
        suppressed=sum(
            len(as_list(package.get("suppressedVulnerabilities"))) for package in packages
        ),
        ignored=[
            finding
            for package in packages
            for finding in _iter_findings(package, "suppressedVulnerabilities")
        ],
        packages=len(packages),
        reports_fixes=False,
        subjects=[name] if (name := get_text(report, "projectInfo", "name")) else [],
        inconclusive_reason="" if packages else "dependency-check scanned no dependencies.",
        failure="A dependency-check analyzer failed, so its findings are missing."
        if exceptions
        else "",
        database_at=_get_oldest_data_timestamp(scan_info),
    )


def _iter_findings(package: Facts, key: str = "vulnerabilities") -> Iterator[PackageFinding]:
    purl = next(
        (get_text(identifier, "id") for identifier in iter_objects(package.get("packages"))), ""
    )
    for vulnerability in iter_objects(package.get(key)):
        scores = [
            to_float(as_mapping(vulnerability.get(name)).get(field))
            for name, field in (
                ("cvssv4", "baseScore"),
                ("cvssv3", "baseScore"),
                ("cvssv2", "score"),
            )
        ]
        score = next((score for score in scores if score is not None), None)
        yield PackageFinding(
            get_text(vulnerability, "name"),
            get_text(package, "fileName"),
            "",
            pick_severity(vulnerability.get("severity"), score),
            purl=purl,
            score=score,
        )


def _get_oldest_data_timestamp(scan_info: Facts) -> str:
    return min(
        (get_text(source, "timestamp") for source in iter_objects(scan_info.get("dataSource"))),
        default="",
    )


def from_xml(root: Element) -> Json:
    """Convert the XML form to the JSON form. Only the fields that Gatehouse reads are converted."""
    scan_info = root.first("scanInfo")
    return {
        "reportSchema": "",
        "projectInfo": {"name": root.find_text("projectInfo", "name")},
        "scanInfo": {
            "dataSource": [
                {"timestamp": element.find_text("timestamp")}
                for element in scan_info.iter_children("dataSource")
            ],
            "analysisExceptions": [
                element.name for element in scan_info.first("analysisExceptions").children
            ],
        },
        "dependencies": [
            _convert_dependency(element)
            for element in root.first("dependencies").iter_children("dependency")
        ],
    }


def _convert_dependency(dependency: Element) -> Json:
    vulnerabilities = dependency.first("vulnerabilities")
    return {
        "fileName": dependency.find_text("fileName"),
        "packages": [
            {"id": element.find_text("id")}
            for element in dependency.first("identifiers").iter_children("package")
        ],
        "vulnerabilities": [
            _convert_vulnerability(element)
            for element in vulnerabilities.iter_children("vulnerability")
        ],
        "suppressedVulnerabilities": [
            _convert_vulnerability(element)
            for element in vulnerabilities.iter_children("suppressedVulnerability")
        ],
    }


def _convert_vulnerability(vulnerability: Element) -> Json:
    return {
        "name": vulnerability.find_text("name"),
        "severity": vulnerability.find_text("severity"),
        "cvssv3": {"baseScore": vulnerability.find_text("cvssV3", "baseScore")},
        "cvssv2": {
            "score": vulnerability.find_text("cvssV2", "score")
            or vulnerability.find_text("cvssScore")
        },
    }


READER: Final = ScannerReader("dependency-check", _recognizes, _read)
