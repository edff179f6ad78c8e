"""OWASP dependency-check in JSON and XML (`core/src/main/resources/templates/{json,xml}Report.vsl`)."""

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
"""Most of a report in XML, and nothing that is read here."""


def _recognises(document: Json) -> bool:
    return {"reportSchema", "scanInfo"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    information = as_mapping(members.get("scanInfo"))
    packages = list(objects(members.get("dependencies")))
    died = as_list(information.get("analysisExceptions"))
    return Scan(
        "dependency-check",
        [finding for package in packages for finding in _findings(package)],
        suppressed=sum(len(as_list(each.get("suppressedVulnerabilities"))) for each in packages),
        packages=len(packages),
        reports_fixes=False,
        subjects=[name] if (name := text(members, "projectInfo", "name")) else [],
        nothing_measured="" if packages else "dependency-check looked at no dependency.",
        failure="An analyser of dependency-check died, and its findings are missing."
        if died
        else "",
        database_at=_oldest(information),
    )


def _findings(package: Facts) -> Iterator[Finding]:
    purl = next((text(each, "id") for each in objects(package.get("packages"))), "")
    for flaw in objects(package.get("vulnerabilities")):
        scores = [
            number(as_mapping(flaw.get(name)).get(member))
            for name, member in (
                ("cvssv4", "baseScore"),
                ("cvssv3", "baseScore"),
                ("cvssv2", "score"),
            )
        ]
        score = next((each for each in scores if each is not None), None)
        yield Finding(
            text(flaw, "name"),
            text(package, "fileName"),
            "",
            severity(flaw.get("severity"), score),
            purl=purl,
            score=score,
        )


def _oldest(information: Facts) -> str:
    return min(
        (text(each, "timestamp") for each in objects(information.get("dataSource"))), default=""
    )


def from_xml(root: Element) -> Json:
    """Return the same report as its JSON, as far as it is read here."""
    information = root.first("scanInfo")
    return {
        "reportSchema": "",
        "projectInfo": {"name": root.said("projectInfo", "name")},
        "scanInfo": {
            "dataSource": [
                {"timestamp": each.said("timestamp")} for each in information.each("dataSource")
            ],
            "analysisExceptions": [
                each.name for each in information.first("analysisExceptions").children
            ],
        },
        "dependencies": [
            _dependency(each) for each in root.first("dependencies").each("dependency")
        ],
    }


def _dependency(dependency: Element) -> Json:
    flaws = dependency.first("vulnerabilities")
    return {
        "fileName": dependency.said("fileName"),
        "packages": [
            {"id": each.said("id")} for each in dependency.first("identifiers").each("package")
        ],
        "vulnerabilities": [_flaw(each) for each in flaws.each("vulnerability")],
        "suppressedVulnerabilities": [
            each.said("name") for each in flaws.each("suppressedVulnerability")
        ],
    }


def _flaw(flaw: Element) -> Json:
    return {
        "name": flaw.said("name"),
        "severity": flaw.said("severity"),
        "cvssv3": {"baseScore": flaw.said("cvssV3", "baseScore")},
        "cvssv2": {"score": flaw.said("cvssV2", "score") or flaw.said("cvssScore")},
    }


READER: Final = Scanner("dependency-check", _recognises, _read)
