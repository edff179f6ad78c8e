"""Reader for `aws ecr describe-image-scan-findings` (DescribeImageScanFindings in the ECR API)."""

from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

_FINISHED_STATUSES: Final = frozenset({"COMPLETE", "ACTIVE"})
"""`ACTIVE` is the status of continuously scanned images."""


def _recognizes(document: Json) -> bool:
    return {"imageScanFindings", "imageId"} <= as_mapping(document).keys()


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    results = as_mapping(report.get("imageScanFindings"))
    status = get_text(report, "imageScanStatus", "status")
    enhanced = list(iter_objects(results.get("enhancedFindings")))
    failure = (
        "" if status in _FINISHED_STATUSES else f"The scan did not finish: {status or 'no status'}."
    )
    if get_text(report, "nextToken"):
        failure = (
            "The report contains only the first page of findings. Run the command again without "
            "--max-items."
        )
    return VulnerabilityScan(
        "Amazon ECR",
        [
            *map(_parse_basic_finding, iter_objects(results.get("findings"))),
            *(finding for entry in enhanced for finding in _parse_enhanced_findings(entry)),
        ],
        failure=failure,
        reports_fixes=not results.get("findings"),  # basic scanning has no fixed versions
        declared=as_mapping(results.get("findingSeverityCounts")),
        subjects=[digest] if (digest := get_text(report, "imageId", "imageDigest")) else [],
        database_at=get_text(results, "vulnerabilitySourceUpdatedAt"),
        about=extract_image_digests([f"@{get_text(report, 'imageId', 'imageDigest')}"]),
    )


def _parse_basic_finding(vulnerability: Facts) -> PackageFinding:
    attributes = {
        get_text(attribute, "key"): get_text(attribute, "value")
        for attribute in iter_objects(vulnerability.get("attributes"))
    }
    return PackageFinding(
        get_text(vulnerability, "name"),
        attributes.get("package_name", ""),
        attributes.get("package_version", ""),
        pick_severity(vulnerability.get("severity")),
        score=to_float(attributes.get("CVSS3_SCORE")),
    )


def _parse_enhanced_findings(vulnerability: Facts) -> list[PackageFinding]:
    """Parse an enhanced (Amazon Inspector) finding into one finding per package."""
    details = as_mapping(vulnerability.get("packageVulnerabilityDetails"))
    return [
        PackageFinding(
            get_text(details, "vulnerabilityId"),
            get_text(package, "name"),
            get_text(package, "version"),
            pick_severity(vulnerability.get("severity")),
            score=to_float(vulnerability.get("score")),
            fixed_in=get_text(package, "fixedInVersion").replace("NotAvailable", ""),
        )
        for package in iter_objects(details.get("vulnerablePackages"))
    ]


READER: Final = ScannerReader("Amazon ECR", _recognizes, _read)
