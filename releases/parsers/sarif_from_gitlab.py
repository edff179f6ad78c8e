"""Converts GitLab's code scanning and secret detection reports (`security-report-schemas`) to SARIF.

Dependency and container scanning reports share the schema but belong to the `vulnerabilities` kind.
"""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text

_SECRETS: Final = "secret_detection"
_OF_CODE: Final = frozenset({"sast", "dast", "api_fuzzing", "coverage_fuzzing", _SECRETS})


def is_of_gitlab(document: Json) -> bool:
    """Return whether the document is a GitLab SAST, DAST, fuzzing or secret detection report."""
    report = as_mapping(document)
    return "vulnerabilities" in report and text(report, "scan", "type") in _OF_CODE


def quotes_what_it_found(document: Json) -> bool:
    """Return whether the report contains the detected secrets themselves."""
    return text(document, "scan", "type") == _SECRETS


def as_sarif(document: Json) -> Json:
    """Convert the report to a SARIF 2.1.0 log."""
    report = as_mapping(document)
    scan = as_mapping(report.get("scan"))
    vulnerabilities = list(objects(report.get("vulnerabilities")))
    rules = {
        _rule(vulnerability): text(vulnerability, "name") or text(vulnerability, "message")
        for vulnerability in vulnerabilities
    }
    driver: dict[str, Json] = {
        "name": text(scan, "scanner", "name") or "a scanner of GitLab",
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
                "results": [_result(vulnerability) for vulnerability in vulnerabilities],
            }
        ],
    }


def _rule(vulnerability: Facts) -> str:
    ids = (text(identifier, "value") for identifier in objects(vulnerability.get("identifiers")))
    return next(filter(None, ids), text(vulnerability, "id"))


def _result(vulnerability: Facts) -> dict[str, Json]:
    location = as_mapping(vulnerability.get("location"))
    physical_location: dict[str, Json] = {
        "artifactLocation": {"uri": text(location, "file") or text(location, "path")},
        "region": {"startLine": location.get("start_line")},
    }
    return {
        "ruleId": _rule(vulnerability),
        "properties": {"severity": text(vulnerability, "severity")},
        "locations": [{"physicalLocation": physical_location}],
    }
