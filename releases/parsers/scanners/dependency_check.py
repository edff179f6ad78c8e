"""Reader for OWASP dependency-check JSON and XML (`templates/{json,xml}Report.vsl`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text
from releases.parsers.xml_tree import Element

NAMESPACE: Final = "DependencyCheck"
LEFT_OUT: Final = ("evidenceCollected", "relatedDependencies", "references", "vulnerableSoftware")
"""Elements that make up most of an XML report and are not needed."""


def _recognizes(document: Json) -> bool:
    return {"reportSchema", "scanInfo"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    scan_info = as_mapping(report.get("scanInfo"))
    packages = list(objects(report.get("dependencies")))
    exceptions = as_list(scan_info.get("analysisExceptions"))
    return Scan(
        "dependency-check",
        [finding for package in packages for finding in _findings(package)],
        suppressed=sum(
            len(as_list(package.get("suppressedVulnerabilities"))) for package in packages
        ),
        packages=len(packages),
        reports_fixes=False,
        subjects=[name] if (name := text(report, "projectInfo", "name")) else [],
        nothing_measured="" if packages else "dependency-check scanned no dependencies.",
        failure="A dependency-check analyzer failed, so its findings are missing."
        if exceptions
        else "",
        database_at=_oldest(scan_info),
    )


def _findings(package: Facts) -> Iterator[Finding]:
    purl = next((text(identifier, "id") for identifier in objects(package.get("packages"))), "")
    for vulnerability in objects(package.get("vulnerabilities")):
        scores = [
            number(as_mapping(vulnerability.get(name)).get(field))
            for name, field in (
                ("cvssv4", "baseScore"),
                ("cvssv3", "baseScore"),
                ("cvssv2", "score"),
            )
        ]
        score = next((score for score in scores if score is not None), None)
        yield Finding(
            text(vulnerability, "name"),
            text(package, "fileName"),
            "",
            severity(vulnerability.get("severity"), score),
            purl=purl,
            score=score,
        )


def _oldest(scan_info: Facts) -> str:
    return min(
        (text(source, "timestamp") for source in objects(scan_info.get("dataSource"))), default=""
    )


def from_xml(root: Element) -> Json:
    """Convert the XML form to the JSON form. Only the fields that Gatehouse reads are converted."""
    scan_info = root.first("scanInfo")
    return {
        "reportSchema": "",
        "projectInfo": {"name": root.said("projectInfo", "name")},
        "scanInfo": {
            "dataSource": [
                {"timestamp": element.said("timestamp")} for element in scan_info.each("dataSource")
            ],
            "analysisExceptions": [
                element.name for element in scan_info.first("analysisExceptions").children
            ],
        },
        "dependencies": [
            _dependency(element) for element in root.first("dependencies").each("dependency")
        ],
    }


def _dependency(dependency: Element) -> Json:
    vulnerabilities = dependency.first("vulnerabilities")
    return {
        "fileName": dependency.said("fileName"),
        "packages": [
            {"id": element.said("id")}
            for element in dependency.first("identifiers").each("package")
        ],
        "vulnerabilities": [_flaw(element) for element in vulnerabilities.each("vulnerability")],
        "suppressedVulnerabilities": [
            element.said("name") for element in vulnerabilities.each("suppressedVulnerability")
        ],
    }


def _flaw(vulnerability: Element) -> Json:
    return {
        "name": vulnerability.said("name"),
        "severity": vulnerability.said("severity"),
        "cvssv3": {"baseScore": vulnerability.said("cvssV3", "baseScore")},
        "cvssv2": {
            "score": vulnerability.said("cvssV2", "score") or vulnerability.said("cvssScore")
        },
    }


READER: Final = Scanner("dependency-check", _recognizes, _read)
