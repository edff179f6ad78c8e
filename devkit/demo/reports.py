"""Build the reports that the demo pipelines upload."""

import json
from typing import Any, NamedTuple
from xml.etree import ElementTree as ET

_TEST_NAMES = (
    "test_transfer_debits_account_once",
    "test_transfer_rejects_insufficient_funds",
    "test_concurrent_transfers_preserve_balance",
    "test_retry_with_same_key_is_idempotent",
    "test_amounts_are_rounded_half_even",
    "test_the_ledger_balances_after_every_posting",
)


def build_junit(suite: str, *, failing: str = "") -> bytes:
    """Return a JUnit report. ``failing`` names a test case that fails."""
    root = ET.Element("testsuite", name=suite)
    for position, name in enumerate(_TEST_NAMES):
        case = ET.SubElement(root, "testcase", classname=suite, name=name, time=f"0.{position}7")
        if name == failing:
            ET.SubElement(case, "failure", message="expected 10.02, got 10.03")
    return ET.tostring(root)


def build_metrics(**values: Any) -> bytes:
    return json.dumps(values).encode()


def build_coverage_reports(
    *, coverage: float, lines: int, duration_minutes: int
) -> dict[str, bytes]:
    """Return a coverage.py report and a metrics report, keyed by evidence kind."""
    covered = round(lines * coverage / 100)
    counts = {"covered_lines": covered, "num_statements": lines}
    files = {"ledger/transfers.py": {"summary": counts}}
    report = {"meta": {"format": 3, "version": "7.6.1"}, "files": files, "totals": counts}
    metrics_report = build_metrics(
        coverage=coverage, lines=lines, duration_minutes=duration_minutes
    )
    return {"coverage": json.dumps(report).encode(), "metrics": metrics_report}


class Vulnerability(NamedTuple):
    """A published vulnerability in the base image."""

    id: str
    title: str
    package: str
    score: str

    def describe(self, severity: str) -> str:
        """Return the message that Trivy writes, from which the inventory reads the package."""
        name, version = self.package.split()
        return (
            f"Package: {name}\nInstalled Version: {version}\nVulnerability {self.id}\n"
            f"Severity: {severity}\nFixed Version:"
        )


_CRITICAL = (
    Vulnerability("CVE-2023-45853", "zlib: heap overflow in MiniZip", "zlib1g 1.2.13", "9.8"),
)
_HIGH = (
    Vulnerability("CVE-2023-4911", "glibc: buffer overflow in ld.so", "libc6 2.36", "7.8"),
    Vulnerability("CVE-2024-2961", "glibc: out of bounds write in iconv", "libc6 2.36", "7.3"),
)


def build_sarif(*, critical: int = 0, high: int = 0) -> bytes:
    """Return an image scan report in SARIF format."""
    vulnerabilities = [*_CRITICAL[:critical], *_HIGH[:high]]
    results = [
        {
            "ruleId": vulnerability.id,
            "ruleIndex": position,
            "level": "error",
            "message": {
                "text": vulnerability.describe("CRITICAL" if vulnerability in _CRITICAL else "HIGH")
            },
            "locations": [
                {"physicalLocation": {"artifactLocation": {"uri": vulnerability.package}}}
            ],
            "properties": {"security-severity": vulnerability.score},
        }
        for position, vulnerability in enumerate(vulnerabilities)
    ]
    rules = [
        {"id": vulnerability.id, "shortDescription": {"text": vulnerability.title}}
        for vulnerability in vulnerabilities
    ]
    driver = {"name": "image-scan", "rules": rules}
    run = {"tool": {"driver": driver}, "results": results}
    return json.dumps({"version": "2.1.0", "runs": [run]}).encode()
