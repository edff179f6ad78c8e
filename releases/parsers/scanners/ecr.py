"""Amazon ECR: `aws ecr describe-image-scan-findings` (API reference, DescribeImageScanFindings)."""

from typing import Final

from common.canonical import Json
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text

_FINISHED: Final = frozenset({"COMPLETE", "ACTIVE"})
"""The second is that of images that are looked at again and again."""


def _recognises(document: Json) -> bool:
    return {"imageScanFindings", "imageId"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    found = as_mapping(members.get("imageScanFindings"))
    status = text(members, "imageScanStatus", "status")
    enhanced = list(objects(found.get("enhancedFindings")))
    failure = "" if status in _FINISHED else f"The scan did not finish: {status or 'no status'}."
    if text(members, "nextToken"):
        failure = "This is the first page of the findings only: ask for all, without --max-items."
    return Scan(
        "Amazon ECR",
        [
            *map(_finding, objects(found.get("findings"))),
            *(one for each in enhanced for one in _enhanced(each)),
        ],
        failure=failure,
        reports_fixes=not found.get("findings"),  # basic scanning names no fixed versions
        declared=as_mapping(found.get("findingSeverityCounts")),
        subjects=[digest] if (digest := text(members, "imageId", "imageDigest")) else [],
        database_at=text(found, "vulnerabilitySourceUpdatedAt"),
        about=digests_in([f"@{text(members, 'imageId', 'imageDigest')}"]),
    )


def _finding(flaw: Facts) -> Finding:
    said = {text(each, "key"): text(each, "value") for each in objects(flaw.get("attributes"))}
    return Finding(
        text(flaw, "name"),
        said.get("package_name", ""),
        said.get("package_version", ""),
        severity(flaw.get("severity")),
        score=number(said.get("CVSS3_SCORE")),
    )


def _enhanced(flaw: Facts) -> list[Finding]:
    """Return what Amazon Inspector found, a finding for each package."""
    details = as_mapping(flaw.get("packageVulnerabilityDetails"))
    return [
        Finding(
            text(details, "vulnerabilityId"),
            text(package, "name"),
            text(package, "version"),
            severity(flaw.get("severity")),
            score=number(flaw.get("score")),
            fixed_in=text(package, "fixedInVersion").replace("NotAvailable", ""),
        )
        for package in objects(details.get("vulnerablePackages"))
    ]


READER: Final = Scanner("Amazon ECR", _recognises, _read)
