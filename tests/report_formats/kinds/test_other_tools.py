"""Load test, configuration, API, model and quality reports give the same facts for every tool."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.discovery import get_uploadable_kind, get_uploadable_kinds
from report_formats.outcomes import EvidenceOutcome
from report_formats.sniffing import preview_report

PASS, FAIL, ERROR, INCONCLUSIVE = (
    EvidenceOutcome(word) for word in ("pass", "fail", "error", "inconclusive")
)
_TIMES = {"avg": 10, "med": 9, "p(90)": 20, "p(95)": 30, "max": 40}
_K6_METRICS = {"http_req_duration": _TIMES, "http_reqs": {"count": 200, "rate": 20}}
_GATLING = {
    "name": "All Requests",
    "numberOfRequests": {"total": 200, "ok": 199, "ko": 1},
    "percentiles3": {"total": 30},
}
_CHECKOV = {"check_id": "CKV_1", "check_name": "No root", "resource": "Pod.api", "file_path": "/a"}

# Each case has a kind, a report, the expected outcome and a subset of the expected facts.
REPORTS = {
    "k6, exported": (
        "load",
        {
            "root_group": {},
            "metrics": {
                **_K6_METRICS,
                "http_req_failed": {"passes": 1, "fails": 199, "value": 0.005},
                "checks": {"passes": 3, "fails": 1, "value": 0.75, "thresholds": {"rate>0.7": False}},
            },
        },
        PASS,
        {"requests": 200, "failed_requests": 1, "error_percent": 0.5, "p95_ms": 30,
         "checks_failed": 1, "thresholds_passed": 1, "thresholds_failed": 0},
    ),
    "k6, from handleSummary": (
        "load",
        {
            "root_group": {},
            "metrics": {
                **{name: {"values": values} for name, values in _K6_METRICS.items()},
                "http_req_failed": {
                    "values": {"passes": 1},
                    "thresholds": {"rate<0.001": {"ok": False}},
                },
            },
        },
        FAIL,
        {"failed_requests": 1, "thresholds_passed": 0, "thresholds_failed": 1},
    ),
    "locust": (
        "load",
        "Type,Name,Request Count,Failure Count,95%\nGET,/,200,1,30\n,Aggregated,200,1,30\n",
        PASS,
        {"requests": 200, "failed_requests": 1, "p95_ms": 30},
    ),
    "locust in json": (
        "load",
        [{"method": "GET", "name": "/", "num_requests": 200, "num_failures": 1,
          "response_times": {"9": 189, "30": 11}}],
        PASS,
        {"requests": 200, "median_ms": 9, "p95_ms": 30},
    ),
    "jmeter's dashboard": (
        "load",
        {"Total": {"sampleCount": 200, "errorCount": 1, "pct2ResTime": 30}},
        PASS,
        {"requests": 200, "p95_ms": 30},
    ),
    "jmeter's results": (
        "load",
        """timeStamp,elapsed,label,responseMessage,success\n1000,9,a,OK,true\n1010,30,a,no,false
1000,40,all,Number of samples in transaction : 2,false\n""",
        PASS,
        {"requests": 2, "failed_requests": 1, "error_percent": 50, "max_ms": 30},
    ),
    "gatling": ("load", {"stats": _GATLING, "contents": {}}, PASS, {"requests": 200, "p95_ms": 30}),
    "no request": ("load", {"root_group": {}, "metrics": {}}, INCONCLUSIVE, {"requests": 0}),
    "checkov": (
        "config_checks",
        {
            "check_type": "kubernetes",
            "summary": {"passed": 3, "failed": 1, "skipped": 1, "parsing_errors": 0},
            "results": {"failed_checks": [_CHECKOV]},
        },
        FAIL,
        {"passed": 3, "failed": 1, "skipped": 1},
    ),
    "checkov that could not read": (
        "config_checks",
        {"check_type": "terraform", "summary": {"passed": 3, "parsing_errors": 2}},
        ERROR,
        {"errors": 2},
    ),
    "checkov with a summary that counts too few": (
        "config_checks",
        {
            "check_type": "kubernetes",
            "summary": {"passed": 3, "failed": 0},
            "results": {"failed_checks": [_CHECKOV]},
        },
        FAIL,
        {"failed": 1},
    ),
    "trivy's look at configuration": (
        "config_checks",
        {"SchemaVersion": 2, "Results": [{
            "Class": "config", "Target": "Dockerfile", "MisconfSummary": {"Successes": 22, "Failures": 1},
            "Misconfigurations": [{"ID": "DS002", "Title": "root", "Severity": "HIGH", "Status": "FAIL"}]}]},
        FAIL,
        {"passed": 22, "failed": 1, "by_severity": {"high": 1}},
    ),
    "conftest without a policy": (
        "config_checks",
        [{"filename": "a.yaml", "successes": 0}],
        INCONCLUSIVE,
        {"passed": 0},
    ),
    "conftest": (
        "config_checks",
        [{"filename": "a.yaml", "namespace": "main", "successes": 2, "failures": [{"msg": "no"}]}],
        FAIL,
        {"passed": 2, "failed": 1},
    ),
    "kube-linter": (
        "config_checks",
        {
            "Checks": [{"name": "run-as-non-root"}, {"name": "latest-tag"}],
            "Reports": [{"Check": "run-as-non-root", "Diagnostic": {"Message": "is root"}}],
            "Summary": {"ChecksStatus": "Failed"},
        },
        FAIL,
        {"passed": 1, "failed": 1},
    ),
    "kube-score": (
        "config_checks",
        [{"object_name": "api", "checks": [{"check": {"id": "a"}, "grade": 1, "skipped": True},
                                           {"check": {"id": "b"}, "grade": 10}]}],
        PASS,
        {"passed": 1, "skipped": 1, "failed": 0},
    ),
    "hadolint": (
        "config_checks",
        [{"code": "DL3006", "level": "warning", "line": 1, "file": "Dockerfile", "message": "tag"}],
        PASS,
        {"warned": 1, "failed": 0},
    ),
    "oasdiff": (
        "api_changes",
        [{"id": "api-removed", "text": "gone", "level": 3, "operation": "GET", "path": "/a"},
         {"id": "added", "text": "new", "level": 1}],
        FAIL,
        {"breaking": 1, "other": 1},
    ),
    "buf": (
        "api_changes",
        '{"path":"a.proto","start_line":1,"type":"FIELD_SAME_TYPE","message":"changed"}\n' * 2,
        FAIL,
        {"breaking": 2},
    ),
    "sonarqube": (
        "quality_gate",
        {"projectStatus": {"status": "ERROR", "conditions": [
            {"metricKey": "new_coverage", "status": "ERROR", "actualValue": "70", "errorThreshold": "80"}]}},
        FAIL,
        {"status": "ERROR", "failed": ["new_coverage"]},
    ),
    "no quality gate": (
        "quality_gate", {"projectStatus": {"status": "NONE"}}, INCONCLUSIVE, {"status": "NONE"}
    ),
    "giskard": (
        "model_tests",
        {"bias": {"result": "Failed", "metric_value": 0.7},
         "auc": {"result": "Passed", "metric_value": None}},
        FAIL,
        {"passed": 1, "failed": 1, "values": {"bias": 0.7}},
    ),
    "deepchecks without a condition": (
        "model_tests", {"type": "SuiteResult", "results": [{"header": "a"}]}, INCONCLUSIVE, {"passed": 0}
    ),
    "promptfoo": (
        "model_tests",
        {"evalId": "1", "results": {"prompts": [{"provider": "p", "metrics": {"testPassCount": 2}}]}},
        PASS,
        {"passed": 2},
    ),
    "lm-eval": (
        "llm_eval",
        {
            "results": {"arc_easy": {"acc,none": 0.7, "acc_stderr,none": 0.01, "alias": "arc_easy"}},
            "versions": {"arc_easy": 1.0},
            "n-shot": {"arc_easy": 0},
            "n-samples": {"arc_easy": {"original": 100, "effective": 100}},
            "config": {"limit": None},
        },
        PASS,
        {"tasks": {"arc_easy": {"acc": 0.7}}, "limited": False},
    ),
    "lighthouse": (
        "web_quality",
        {
            "lighthouseVersion": "12.0.0",
            "requestedUrl": "https://pay.example/",
            "finalDisplayedUrl": "https://pay.example/login",
            "categories": {
                "performance": {"score": 0.87},
                "best-practices": {"score": 1},
                "seo": {"score": None},
                "accessibility": {
                    "score": 0.5,
                    "auditRefs": [{"id": "label", "weight": 7}, {"id": "x", "weight": 0}],
                },
            },
            "audits": {"label": {"score": 0}, "x": {"score": 0}},
        },
        PASS,
        {"performance": 87, "best_practices": 100, "accessibility": 50, "failed_audits": ["label"]},
    ),
    "lighthouse without a page": (
        "web_quality",
        {"lighthouseVersion": "12", "categories": {}, "runtimeError": {"code": "NO_FCP", "message": "empty"}},
        ERROR,
        {"failed_audits": []},
    ),
    "ansible": (
        "ansible",
        {
            "plays": [{"play": {"name": "api"}, "tasks": [
                {"task": {"name": "restart"}, "hosts": {"b": {"failed": True, "msg": "hunter2"}}}]}],
            "stats": {"a": {"ok": 3, "changed": 2}, "b": {"ok": 1, "failures": 1, "unreachable": 0}},
        },
        FAIL,
        {"hosts": 2, "changed": 2, "changed_hosts": 1, "failures": 1,
         "failed_tasks": [{"task": "restart", "host": "b"}]},
    ),
    "ansible without a host": ("ansible", {"plays": [], "stats": {}}, INCONCLUSIVE, {"hosts": 0}),
    "helm diff": (
        "manifest_diff",
        [{"kind": "Deployment", "name": "api", "changeType": "MODIFY", "changes": [
            {"path": "spec.template.spec.containers[0]", "field": "image", "newValue": "api:2"}]},
         {"kind": "Service", "namespace": "pay", "name": "old", "changeType": "REMOVE"}],
        PASS,
        {"added": 0, "changed": 1, "removed": 1, "removed_objects": ["Service pay old"],
         "images": [{"object": "Deployment api", "image": "api:2"}]},
    ),
    "scorecard": (
        "scorecard",
        {"scorecard": {}, "score": 6.4, "repo": {"name": "acme/api", "commit": "a1"},
         "checks": [{"name": "Branch-Protection", "score": 8}, {"name": "Fuzzing", "score": -1}]},
        PASS,
        {"score": 6.4, "checks": {"Branch-Protection": 8}, "undecided": 1},
    ),
    "scorecard that could decide nothing": (
        "scorecard", {"scorecard": {}, "score": -1, "checks": [{"name": "Fuzzing", "score": -1}]},
        INCONCLUSIVE, {"undecided": 1},
    ),
    "gitlab's static analysis": (
        "sarif",
        {"version": "15", "scan": {"type": "sast", "scanner": {"name": "Semgrep"}}, "vulnerabilities": [
            {"name": "SQL injection", "severity": "Critical", "identifiers": [{"value": "sqli"}],
             "location": {"file": "pay.py", "start_line": line}} for line in (3, 9)]},
        FAIL,
        {"critical": 2, "tool": "Semgrep"},
    ),
    "lm-eval on a part": (
        "llm_eval",
        {
            "results": {"arc_easy": {"acc,none": 0.7}},
            "versions": {},
            "n-shot": {},
            "config": {"limit": 10},
        },
        INCONCLUSIVE,
        {"limited": True},
    ),
}  # fmt: skip


def as_stream(report):
    return io.BytesIO((report if isinstance(report, str) else json.dumps(report)).encode())


@pytest.mark.parametrize(
    ("kind", "report", "outcome", "expected_facts"), REPORTS.values(), ids=REPORTS
)
def test_report_kind_is_detected_and_parsed(kind, report, outcome, expected_facts):
    preview = preview_report(as_stream(report), limit=10**6)
    assert [parser.kind for parser in get_uploadable_kinds() if parser.looks_like(preview)] == [
        kind
    ]
    parsed = get_uploadable_kind(kind).parse(as_stream(report), limit=10**6)
    assert parsed.outcome is outcome
    assert {name: parsed.facts[name] for name in expected_facts} == expected_facts
    list(get_uploadable_kind(kind).rows(parsed.facts))
    json.dumps(parsed.facts, allow_nan=False)


@pytest.mark.parametrize("kind", sorted({report[0] for report in REPORTS.values()}))
def test_reports_of_same_kind_can_be_combined(kind):
    reports = [
        get_uploadable_kind(kind).parse(as_stream(report), limit=10**6)
        for report_kind, report, *_ in REPORTS.values()
        if report_kind == kind
    ]
    assert get_uploadable_kind(kind).together(reports)


def test_empty_list_is_rejected_for_config_checks_but_passes_for_api_changes():
    with pytest.raises(EvidenceRejected, match="hadolint -f sarif"):
        get_uploadable_kind("config_checks").parse(as_stream([]), limit=10**6)
    assert get_uploadable_kind("api_changes").parse(as_stream([]), limit=10**6).outcome is PASS


@pytest.mark.parametrize(
    "table",
    [
        "\ufeffsep=;\ntype;NAME ; request count;Failure Count;95%\n;;;;\nGET;/;9;0;3\n;Aggregated;200;1;30\n",
        "Type\tName\tRequest Count\tFailure Count\t95%\nGET\t/\t200\t1\t30\n\tAggregated\t200\t1\t30\n",
        "timestamp,elapsed,success\n0,30,TRUE\n" + "1,30,true\n" * 198 + "2,30,FALSE\n",
    ],
)
def test_csv_saved_by_spreadsheet_gives_same_facts(table):
    facts = get_uploadable_kind("load").parse(as_stream(table), limit=10**6).facts
    assert (facts["requests"], facts["failed_requests"], facts["p95_ms"]) == (200, 1, 30)


def test_invalid_csv_number_is_rejected():
    table = 'Type,Name,Request Count,Failure Count\nGET,/,"1,200",0\n'
    with pytest.raises(EvidenceRejected, match="request count has the value '1,200'"):
        get_uploadable_kind("load").parse(as_stream(table), limit=10**6)


@pytest.mark.parametrize(
    ("first", "last"),
    [
        ("1700000000000", "1700000060000"),
        ("1700000000", "1700000060"),
        ("2026/03/01 12:00:00.000", "2026/03/01 12:01:00.000"),
        ("2026-03-01T12:00:00Z", "2026-03-01T13:01:00+01:00"),
    ],
)
def test_duration_is_same_for_every_timestamp_format(first, last):
    table = f"timeStamp,elapsed,success\n{first},500,true\n{last},500,true\n"
    assert (
        get_uploadable_kind("load").parse(as_stream(table), limit=10**6).facts["duration_seconds"]
        == 60.5
    )
