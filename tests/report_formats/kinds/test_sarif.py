"""Parsing SARIF logs and counting findings by severity."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.kinds.sarif import MAX_REPORT_BYTES, SarifParser
from report_formats.outcomes import EvidenceOutcome

RULES = [
    {"id": "sql", "properties": {"security-severity": "9.8"}},
    {"id": "xss", "properties": {"security-severity": "7.0"}},
    {"id": "log", "properties": {"security-severity": "4.1"}},
    {"id": "tls", "properties": {"security-severity": 0.5}},
    {"id": "style", "defaultConfiguration": {"level": "note"}},
    {"id": "bad", "properties": {"security-severity": "high"}},
]


def run(*results, **more):
    driver = {"name": "scanner", "rules": RULES}
    return {"tool": {"driver": driver}, "results": list(results), **more}


def parse(*runs):
    raw = json.dumps({"version": "2.1.0", "runs": list(runs)}).encode()
    return SarifParser().parse(io.BytesIO(raw), limit=10**7)


def severity(result):
    facts = parse(run(result)).facts
    names = ("critical", "high", "medium", "low", "ungraded", "suppressed")
    return [name for name in names if facts[name]]


@pytest.mark.parametrize(
    ("result", "expected"),
    [
        ({"ruleId": "sql"}, ["critical"]),
        ({"ruleId": "xss"}, ["high"]),
        ({"ruleId": "log", "level": "error"}, ["medium"]),
        ({"ruleId": "tls"}, ["low"]),
        ({"ruleIndex": 0}, ["critical"]),
        ({"rule": {"id": "sql"}}, ["critical"]),
        ({"ruleId": "sql/in-a-loop"}, ["critical"]),
        ({"ruleId": "style"}, ["low"]),
        ({"ruleId": "style", "level": "error"}, ["high"]),
        ({"ruleId": "sql", "properties": {"security-severity": "5.0"}}, ["medium"]),
        ({"ruleId": "bad"}, ["high"]),
        ({"ruleId": "unknown", "level": "warning"}, ["medium"]),
        ({"level": "odd"}, ["high"]),
        ({"ruleIndex": 99}, ["ungraded"]),
        ({}, ["ungraded"]),
        ({"properties": {"security-severity": "nan"}}, ["ungraded"]),
        ({"properties": {"security-severity": "11"}}, ["ungraded"]),
        ({"properties": {"security-severity": "0.0"}, "level": "note"}, ["low"]),
        ({"level": "none"}, []),
        ({"ruleId": "sql", "kind": "pass"}, []),
        ({"ruleId": "sql", "kind": "review"}, ["critical"]),
        ({"ruleId": "sql", "baselineState": "absent"}, []),
        ({"ruleId": "sql", "suppressions": [{"kind": "external"}]}, ["suppressed"]),
        ({"ruleId": "sql", "suppressions": [{"status": "rejected"}]}, ["critical"]),
        ({"ruleId": "sql", "suppressions": []}, ["critical"]),
        ("no object", ["ungraded"]),
    ],
)
def test_severity_comes_from_score_or_level(result, expected):
    assert severity(result) == expected


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ({"security-severity": "CRITICAL"}, "critical"),
        ({"security-severity": " Moderate "}, "medium"),
        ({"security-severity": "undefined", "cvssv3_baseScore": 9.1}, "critical"),
        ({"cvssv3_baseScore": 10.0, "cvssv3_baseSeverity": "CRITICAL"}, "critical"),
        ({"cvssv4_baseScore": 9.3, "cvssv3_baseScore": 6.5}, "critical"),
        ({"cvssV3_severity": "CRITICAL"}, "critical"),
        ({"cvssV3_severity": "UNSPECIFIED"}, "ungraded"),
        ({"cvssv2_score": 10.0}, "high"),
        ({"issue_severity": "LOW"}, "low"),
        ({"severity": "important"}, "high"),
        ({"tags": ["vulnerability", "CRITICAL", "low"]}, "critical"),
        ({"tags": ["vulnerability", "UNKNOWN"], "security-severity": "0.0"}, "ungraded"),
        ({"tags": ["critical-path"]}, "medium"),
    ],
)
def test_scanner_specific_severity_properties_are_recognized(properties, expected):
    on_result = {"level": "warning", "properties": properties}
    assert severity(on_result) == [expected]
    rule = {"id": "r", "defaultConfiguration": {"level": "warning"}, "properties": properties}
    tool = {"driver": {"name": "scanner", "rules": [rule]}}
    facts = parse({"tool": tool, "results": [{"ruleId": "r"}]}).facts
    assert facts[expected] == 1


def test_severity_is_read_from_rule_description():
    rule = {"id": "r", "shortDescription": {"text": "Critical severity - Injection in left-pad"}}
    tool = {"driver": {"name": "scanner", "rules": [rule]}}
    assert parse({"tool": tool, "results": [{"ruleId": "r", "level": "error"}]}).facts["critical"]


def test_rule_index_selects_among_rules_with_same_id():
    rules = [
        {"id": "CVE-1", "properties": {"security-severity": "5.0"}},
        {"id": "CVE-1", "properties": {"security-severity": "9.8"}},
        {"id": "CVE-1", "properties": {"security-severity": "2.0"}},
    ]
    tool = {"driver": {"name": "scanner", "rules": rules}}
    results = [{"ruleId": "CVE-1", "ruleIndex": index} for index in (0, 1, 2)]
    facts = parse({"tool": tool, "results": [*results, {"ruleId": "CVE-1"}]}).facts
    # Without an index, the most severe rule applies.
    assert [facts[name] for name in ("critical", "medium", "low")] == [2, 1, 1]


def test_rule_index_into_extension_is_resolved():
    extension = {"rules": [{"id": "deep", "properties": {"security-severity": "9.1"}}]}
    shallow = {"id": "deep", "properties": {"security-severity": "1.0"}}
    tool = {"driver": {"name": "codeql", "rules": [shallow]}, "extensions": [extension]}
    reference = {"index": 0, "toolComponent": {"index": 0}}
    assert parse({"tool": tool, "results": [{"rule": reference}]}).facts["critical"] == 1


def test_sarif_1_0_is_parsed():
    log = {
        "version": "1.0.0",
        "runs": [
            {
                "tool": {"name": "a compiler"},
                "results": [
                    {"ruleId": "A", "level": "error", "suppressionStates": ["suppressedInSource"]},
                    {"ruleId": "B", "level": "note"},
                    {"ruleId": "C"},
                    {"ruleId": "D", "level": "pass"},
                ],
                "rules": {"C": {"id": "C", "defaultLevel": "error"}},
            }
        ],
    }
    parsed = SarifParser().parse(io.BytesIO(json.dumps(log).encode()), limit=10**7)
    assert parsed.summary == "a compiler found 1 high, 1 low."
    assert parsed.facts["suppressed"] == 1


def test_unsupported_version_is_rejected():
    raw = b'{"version": "2.0.0-csd.2.beta.2018-11-28", "runs": []}'
    with pytest.raises(EvidenceRejected, match=r"SARIF version 2\.0\.0-csd.* is not supported"):
        SarifParser().parse(io.BytesIO(raw), limit=10**7)


def test_last_duplicate_scalar_wins():
    raw = json.dumps({"runs": [run({"properties": {"security-severity": "7.5"}})]})
    twice = raw.replace('"7.5"', '"7.5", "security-severity": "9.3"').encode()
    assert SarifParser().parse(io.BytesIO(twice), limit=10**7).facts["critical"] == 1


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_byte_order_mark_selects_encoding(encoding):
    raw = json.dumps({"runs": [run({"ruleId": "sql"})]}).encode(encoding)
    assert SarifParser().parse(io.BytesIO(raw), limit=10**7).facts["critical"] == 1


def test_run_without_results_makes_log_inconclusive():
    parsed = parse(run({"ruleId": "xss"}), {"tool": {"driver": {"name": "other"}}})
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE


def test_scan_of_no_artifacts_is_inconclusive():
    driver = {"name": "scanner", "properties": {"artifactsScanned": 0}}
    assert parse({"tool": {"driver": driver}, "results": []}).outcome is (
        EvidenceOutcome.INCONCLUSIVE
    )


def test_findings_are_counted_over_all_runs():
    parsed = parse(run({"ruleId": "sql"}, {"ruleId": "xss"}), run({"ruleId": "sql"}))
    assert parsed.facts == {
        "critical": 2,
        "high": 1,
        "medium": 0,
        "low": 0,
        "ungraded": 0,
        "suppressed": 0,
        "total": 3,
        "tool": "scanner",
        "findings": [
            {"id": "sql", "severity": "critical"},
            {"id": "sql", "severity": "critical"},
            {"id": "xss", "severity": "high"},
        ],
    }
    assert parsed.outcome is EvidenceOutcome.FAIL
    assert parsed.summary == "scanner found 2 critical, 1 high."


def test_medium_findings_alone_pass():
    assert parse(run({"ruleId": "log"})).outcome is EvidenceOutcome.PASS


def test_summary_says_that_all_findings_are_suppressed():
    parsed = parse(run({"ruleId": "log", "suppressions": [{"kind": "inSource"}]}))
    assert parsed.summary == "scanner found only suppressed issues (1)."


def test_empty_results_list_passes():
    parsed = parse(run())
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.summary == "scanner found no issues."


def test_extension_rules_are_resolved_by_id():
    extension = {"rules": [{"id": "deep", "properties": {"security-severity": "9.1"}}]}
    tool = {"driver": {"name": "codeql"}, "extensions": [extension]}
    facts = parse({"tool": tool, "results": [{"ruleId": "deep"}]}).facts
    assert facts["critical"] == 1
    assert facts["tool"] == "codeql"


@pytest.mark.parametrize(
    ("runs", "message"),
    [
        ([], "contains no runs"),
        ([{"tool": {"driver": {"name": "s"}}}], "s did not scan anything"),
        ([{"results": None}], "an unnamed scanner did not scan anything"),
        ([None], "no results"),
    ],
)
def test_log_without_results_is_inconclusive(runs, message):
    parsed = parse(*runs)
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE
    assert message in parsed.summary


def test_unsuccessful_execution_is_an_error():
    parsed = parse(run(invocations=[{"executionSuccessful": False}]))
    assert parsed.outcome is EvidenceOutcome.ERROR
    assert parsed.summary == "scanner reports that the scan did not finish."


@pytest.mark.parametrize(
    "raw", [b"{}", b"[]", b'{"runs": {}}', b'{"runs": 1, "runs": []}', b"<a/>"]
)
def test_non_sarif_file_is_rejected(raw):
    with pytest.raises(EvidenceRejected):
        SarifParser().parse(io.BytesIO(raw), limit=1000)


def test_oversized_log_is_rejected():
    with pytest.raises(EvidenceRejected, match="more than 100000 results"):
        parse(run(*[{}] * 60_000), run(*[{}] * 60_000))
    with pytest.raises(EvidenceRejected, match="larger than 16 MiB"):
        SarifParser().parse(io.BytesIO(b" " * (MAX_REPORT_BYTES + 1)), limit=10**9)


def test_findings_include_location_but_not_message():
    location = {"artifactLocation": {"uri": "app/pay.py"}, "region": {"startLine": 12}}
    message = {"text": "Found the key AKIA0000"}
    log = run({"ruleId": "xss", "locations": [{"physicalLocation": location}], "message": message})
    [finding] = parse(log).facts["findings"]
    assert finding == {"id": "xss", "severity": "high", "where": "app/pay.py:12"}
