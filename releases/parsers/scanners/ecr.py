"""Reader for `aws ecr describe-image-scan-findings` (DescribeImageScanFindings in the ECR API)."""

from typing import Final

from common.canonical import Json
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text

_FINISHED: Final = frozenset({"COMPLETE", "ACTIVE"})
"""`ACTIVE` is the status of continuously scanned images."""


def _recognizes(document: Json) -> bool:
    return {"imageScanFindings", "imageId"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    results = as_mapping(report.get("imageScanFindings"))
    status = text(report, "imageScanStatus", "status")
    enhanced = list(objects(results.get("enhancedFindings")))
    failure = "" if status in _FINISHED else f"The scan did not finish: {status or 'no status'}."
    if text(report, "nextToken"):
        failure = (
            "The report contains only the first page of findings. Run the command again without "
            "--max-items."
        )
    return Scan(
        "Amazon ECR",
        [
            *map(_finding, objects(results.get("findings"))),
            *(finding for entry in enhanced for finding in _enhanced(entry)),
        ],
        failure=failure,
        reports_fixes=not results.get("findings"),  # basic scanning has no fixed versions
        declared=as_mapping(results.get("findingSeverityCounts")),
        subjects=[digest] if (digest := text(report, "imageId", "imageDigest")) else [],
        database_at=text(results, "vulnerabilitySourceUpdatedAt"),
        about=digests_in([f"@{text(report, 'imageId', 'imageDigest')}"]),
    )


def _finding(vulnerability: Facts) -> Finding:
    attributes = {
        text(attribute, "key"): text(attribute, "value")
        for attribute in objects(vulnerability.get("attributes"))
    }
    return Finding(
        text(vulnerability, "name"),
        attributes.get("package_name", ""),
        attributes.get("package_version", ""),
        severity(vulnerability.get("severity")),
        score=number(attributes.get("CVSS3_SCORE")),
    )


def _enhanced(vulnerability: Facts) -> list[Finding]:
    """Parse an enhanced (Amazon Inspector) finding into one finding per package."""
    details = as_mapping(vulnerability.get("packageVulnerabilityDetails"))
    return [
        Finding(
            text(details, "vulnerabilityId"),
            text(package, "name"),
            text(package, "version"),
            severity(vulnerability.get("severity")),
            score=number(vulnerability.get("score")),
            fixed_in=text(package, "fixedInVersion").replace("NotAvailable", ""),
        )
        for package in objects(details.get("vulnerablePackages"))
    ]


READER: Final = Scanner("Amazon ECR", _recognizes, _read)
