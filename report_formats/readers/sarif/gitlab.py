"""Converts GitLab's code scanning and secret detection reports (`security-report-schemas`) to SARIF.

Dependency and container scanning reports share the schema but belong to the `vulnerabilities` kind.
"""

from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.port import Facts

_SECRET_DETECTION: Final = "secret_detection"  # noqa: S105 -- a scan type
_CODE_SCAN_TYPES: Final = frozenset(
    {"sast", "dast", "api_fuzzing", "coverage_fuzzing", _SECRET_DETECTION}
)


def is_gitlab_code_scan(document: Json) -> bool:
    """Return whether the document is a GitLab SAST, DAST, fuzzing or secret detection report."""
    types = _get_scan_types(document)
    return "vulnerabilities" in as_mapping(document) and bool(types) and types <= _CODE_SCAN_TYPES


def contains_detected_secrets(document: Json) -> bool:
    return _SECRET_DETECTION in _get_scan_types(document)


def _get_scan_types(document: Json) -> set[str]:
    """Return the scan's type. Older reports have no `scan`, but a category in each finding."""
    report = as_mapping(document)
    if "scan" in report or "dependency_files" in report:
        return {get_text(report, "scan", "type")}
    return {
        get_text(finding, "category") for finding in iter_objects(report.get("vulnerabilities"))
    }


def convert_to_sarif(document: Json) -> Json:
    """Convert the report to a SARIF 2.1.0 log."""
    report = as_mapping(document)
    scan = as_mapping(report.get("scan"))
    vulnerabilities = list(iter_objects(report.get("vulnerabilities")))
    rules = {
        _get_rule_id(vulnerability): get_text(vulnerability, "name")
        or get_text(vulnerability, "message")
        for vulnerability in vulnerabilities
    }
    driver: dict[str, Json] = {
        "name": get_text(scan, "scanner", "name") or "a scanner of GitLab",
        "rules": [
            {"id": id_, "shortDescription": {"text": description}}
            for id_, description in rules.items()
        ],
    }
    return {
        "version": "2.1.0",
        "runs": [
            {
                "tool": {"driver": driver},
                "invocations": [{"executionSuccessful": scan.get("status") != "failure"}],
                "results": [_convert_result(vulnerability) for vulnerability in vulnerabilities],
            }
        ],
    }


def _get_rule_id(vulnerability: Facts) -> str:
    ids = (
        get_text(identifier, "value")
        for identifier in iter_objects(vulnerability.get("identifiers"))
    )
    return next(filter(None, ids), get_text(vulnerability, "id"))


def _convert_result(vulnerability: Facts) -> dict[str, Json]:
    location = as_mapping(vulnerability.get("location"))
    physical_location: dict[str, Json] = {
        "artifactLocation": {"uri": get_text(location, "file") or get_text(location, "path")},
        "region": {"startLine": location.get("start_line")},
    }
    return {
        "ruleId": _get_rule_id(vulnerability),
        "properties": {"severity": get_text(vulnerability, "severity")},
        "locations": [{"physicalLocation": physical_location}],
    }
