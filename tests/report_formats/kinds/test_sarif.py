"""SARIF logs, counted by severity."""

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
def test_a_finding_has_the_severity_of_its_score_or_its_level(result, expected):
    assert severity(result) == expected


@pytest.mark.parametrize(
    ("said", "expected"),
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
def test_one_table_reads_the_words_and_scores_of_every_scanner(said, expected):
    on_result = {"level": "warning", "properties": said}
    assert severity(on_result) == [expected]
    rule = {"id": "r", "defaultConfiguration": {"level": "warning"}, "properties": said}
    tool = {"driver": {"name": "scanner", "rules": [rule]}}
    facts = parse({"tool": tool, "results": [{"ruleId": "r"}]}).facts
    assert facts[expected] == 1


def test_the_severity_that_a_rule_only_describes_is_read():
    rule = {"id": "r", "shortDescription": {"text": "Critical severity - Injection in left-pad"}}
    tool = {"driver": {"name": "scanner", "rules": [rule]}}
    assert parse({"tool": tool, "results": [{"ruleId": "r", "level": "error"}]}).facts["critical"]


def test_the_index_says_which_of_two_rules_with_one_id_is_meant():
    rules = [
        {"id": "CVE-1", "properties": {"security-severity": "5.0"}},
        {"id": "CVE-1", "properties": {"security-severity": "9.8"}},
        {"id": "CVE-1", "properties": {"security-severity": "2.0"}},
    ]
    tool = {"driver": {"name": "scanner", "rules": rules}}
    results = [{"ruleId": "CVE-1", "ruleIndex": index} for index in (0, 1, 2)]
    facts = parse({"tool": tool, "results": [*results, {"ruleId": "CVE-1"}]}).facts
    # Without an index the worst of them is taken.
    assert [facts[name] for name in ("critical", "medium", "low")] == [2, 1, 1]


def test_an_index_into_an_extension_is_followed():
    extension = {"rules": [{"id": "deep", "properties": {"security-severity": "9.1"}}]}
    shallow = {"id": "deep", "properties": {"security-severity": "1.0"}}
    tool = {"driver": {"name": "codeql", "rules": [shallow]}, "extensions": [extension]}
    reference = {"index": 0, "toolComponent": {"index": 0}}
    assert parse({"tool": tool, "results": [{"rule": reference}]}).facts["critical"] == 1


def test_sarif_1_0_is_read_in_its_own_words():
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


def test_another_version_is_refused_by_its_name():
    raw = b'{"version": "2.0.0-csd.2.beta.2018-11-28", "runs": []}'
    with pytest.raises(EvidenceRejected, match=r"This is SARIF 2\.0\.0-csd"):
        SarifParser().parse(io.BytesIO(raw), limit=10**7)


def test_of_a_plain_value_that_is_there_twice_the_later_counts():
    raw = json.dumps({"runs": [run({"properties": {"security-severity": "7.5"}})]})
    twice = raw.replace('"7.5"', '"7.5", "security-severity": "9.3"').encode()
    assert SarifParser().parse(io.BytesIO(twice), limit=10**7).facts["critical"] == 1


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_a_log_is_read_in_the_encoding_that_its_mark_names(encoding):
    raw = json.dumps({"runs": [run({"ruleId": "sql"})]}).encode(encoding)
    assert SarifParser().parse(io.BytesIO(raw), limit=10**7).facts["critical"] == 1


def test_what_one_run_found_does_not_hide_that_another_looked_at_nothing():
    parsed = parse(run({"ruleId": "xss"}), {"tool": {"driver": {"name": "other"}}})
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE


def test_a_scan_of_no_package_is_no_clean_scan():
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


def test_medium_findings_alone_are_no_failure_by_themselves():
    assert parse(run({"ruleId": "log"})).outcome is EvidenceOutcome.PASS


def test_an_empty_list_of_results_is_a_clean_scan():
    parsed = parse(run())
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.summary == "scanner found nothing."


def test_rules_of_extensions_are_known():
    extension = {"rules": [{"id": "deep", "properties": {"security-severity": "9.1"}}]}
    tool = {"driver": {"name": "codeql"}, "extensions": [extension]}
    facts = parse({"tool": tool, "results": [{"ruleId": "deep"}]}).facts
    assert facts["critical"] == 1
    assert facts["tool"] == "codeql"


@pytest.mark.parametrize(
    ("runs", "words"),
    [
        ([], "holds no run"),
        ([{"tool": {"driver": {"name": "s"}}}], "s reports no results"),
        ([{"results": None}], "an unnamed scanner reports no results"),
        ([None], "no results"),
    ],
)
def test_a_scan_that_looked_at_nothing_is_inconclusive(runs, words):
    parsed = parse(*runs)
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE
    assert words in parsed.summary


def test_a_scan_that_gave_up_is_an_error():
    parsed = parse(run(invocations=[{"executionSuccessful": False}]))
    assert parsed.outcome is EvidenceOutcome.ERROR
    assert parsed.summary == "scanner says that it did not finish."


@pytest.mark.parametrize(
    "raw", [b"{}", b"[]", b'{"runs": {}}', b'{"runs": 1, "runs": []}', b"<a/>"]
)
def test_what_is_no_sarif_log_is_refused(raw):
    with pytest.raises(EvidenceRejected):
        SarifParser().parse(io.BytesIO(raw), limit=1000)


def test_a_log_that_nobody_could_read_is_refused():
    with pytest.raises(EvidenceRejected, match="more than 100000 results"):
        parse(run(*[{}] * 60_000), run(*[{}] * 60_000))
    with pytest.raises(EvidenceRejected, match="larger than 16 MiB"):
        SarifParser().parse(io.BytesIO(b" " * (MAX_REPORT_BYTES + 1)), limit=10**9)


def test_findings_are_named_with_their_place_and_never_with_what_the_scanner_quotes():
    place = {"artifactLocation": {"uri": "app/pay.py"}, "region": {"startLine": 12}}
    said = {"text": "Found the key AKIA0000"}
    log = run({"ruleId": "xss", "locations": [{"physicalLocation": place}], "message": said})
    [finding] = parse(log).facts["findings"]
    assert finding == {"id": "xss", "severity": "high", "where": "app/pay.py:12"}
