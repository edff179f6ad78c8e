"""The output of `semgrep --json`."""

import json

import pytest

from tests.report_formats.detected import read_report


def read_scan(**fields):
    return read_report(
        json.dumps({"results": [], "errors": [], "paths": {"scanned": ["app.py"]}} | fields)
    )


@pytest.mark.parametrize(
    ("extra", "fact"),
    [
        ({"severity": "CRITICAL"}, "critical"),
        ({"severity": "ERROR"}, "high"),
        ({"severity": "WARNING"}, "medium"),
        ({"severity": "INFO"}, "low"),
        ({}, "ungraded"),
        ({"severity": "ERROR", "is_ignored": True}, "suppressed"),
    ],
)
def test_finding_is_counted_by_severity(extra, fact):
    finding = {"check_id": "no-debug", "path": "app.py", "start": {"line": 3}, "extra": extra}
    facts = read_scan(results=[finding]).facts
    assert facts[fact] == facts["total"] + facts["suppressed"] == 1
    assert [row["where"] for row in facts["findings"]] == ["app.py:3"] * facts["total"]


@pytest.mark.parametrize(
    ("fields", "outcome"),
    [
        ({}, "pass"),
        ({"errors": [{"level": "warn", "type": ["PartialParsing", []]}]}, "pass"),
        ({"errors": [{"level": "warn", "type": "Timeout"}]}, "error"),
        ({"errors": [{"level": "error", "type": "SemgrepError"}]}, "error"),
        ({"errors": ["unknown"]}, "error"),
        ({"paths": {"scanned": []}}, "inconclusive"),
        ({"results": None}, "inconclusive"),
    ],
)
def test_incomplete_scan_does_not_pass(fields, outcome):
    assert read_scan(**fields).outcome == outcome
