"""A tool's own verdict affects the outcome, and facts that a format lacks are absent."""

import io
import json

import pytest

from report_formats.detection import detect_report_kind
from report_formats.errors import EvidenceRejected

LIMIT = 2**20


def parse(report, *more):
    text = report if isinstance(report, str) else "\n".join(map(json.dumps, (report, *more)))
    stream = io.BytesIO(text.encode())
    return detect_report_kind(stream, limit=LIMIT).parse(stream, limit=LIMIT)


def jest(file_status="passed", **totals):
    tests = [{"title": "adds", "status": "passed"}]
    file = {"name": "cart.test.js", "status": file_status, "assertionResults": tests}
    return {"numTotalTests": 1, "testResults": [file], **totals}


def pytest_json(exitcode=0, outcome="passed", call="passed"):
    test = {"nodeid": "a.py::b", "outcome": outcome, "call": {"outcome": call}}
    return {"created": 1, "exitcode": exitcode, "summary": {"total": 1}, "tests": [test]}


def sarif(**invocation):
    return {"version": "2.1.0", "runs": [{"invocations": [invocation], "results": []}]}


def cyclonedx(*ratings):
    vulnerability = {"id": "CVE-1", "ratings": ratings, "affects": [{"ref": "x"}]}
    return {"bomFormat": "CycloneDX", "vulnerabilities": [vulnerability]}


def snyk(*severities, **more):
    findings = [{"id": severity, "severity": severity} for severity in severities]
    return {"ok": False, "dependencyCount": 1, "vulnerabilities": findings, **more}


PASSED = {"title": "adds", "name": "adds", "state": "passed", "status": "passed"}
WORSE_THAN_COUNTS = {
    "jest": jest(success=False),
    "pytest-json": pytest_json(exitcode=1),
    "pytest-xml": '<testsuite name="pytest"><testcase name="a"/><testcase time="0"/></testsuite>',
    "junit-skipped": '<testsuite errors="1"><testcase name="a"><skipped/></testcase></testsuite>',
    "trx": '<TestRun><Results><UnitTestResult outcome="Passed"/></Results>'
    '<ResultSummary outcome="Failed"/></TestRun>',
    "nunit": '<test-run result="Failed"><test-case result="Passed"/></test-run>',
    "nunit-2": '<test-results errors="1"><test-case result="Success"/></test-results>',
    "xunit": '<assembly failed="1"><collection><test result="Pass"/></collection></assembly>',
    "robot": '<robot><suite><test><status status="PASS"/></test><status status="FAIL"/></suite></robot>',
    "ctrf": {"results": {"summary": {"failed": 1}, "tests": [PASSED]}},
    "mochawesome": {"stats": {"passes": 1, "other": 1}, "results": [{"tests": [PASSED]}]},
    "cypress": {"totalTests": 1, "runs": [{"error": "Browser crashed", "tests": [PASSED]}]},
    "playwright": {"config": {}, "errors": [], "suites": [], "stats": {"unexpected": 1}},
    "behave": [{"keyword": "Feature", "name": "Cart", "status": "hook_error"}],
    "go": '{"Action":"run","Package":"p","Test":"A"}\n{"Action":"pass","Package":"p","Test":"A"}',
    "sarif-configuration": sarif(toolConfigurationNotifications=[{"level": "error"}]),
    "sarif-execution": sarif(toolExecutionNotifications=[{"level": "error"}]),
    "snyk": snyk(),
    "npm": {
        "auditReportVersion": 2,
        "metadata": {"dependencies": {"total": 1}, "vulnerabilities": {"high": 1}},
    },
    "ecr": {
        "imageId": {},
        "imageScanStatus": {"status": "COMPLETE"},
        "imageScanFindings": {"findingSeverityCounts": {"CRITICAL": 1}},
    },
    "cargo": {
        "database": {},
        "lockfile": {"dependency-count": 1},
        "vulnerabilities": {"found": True},
    },
    "kube-linter": {
        "Checks": [{"name": "a"}],
        "Reports": None,
        "Summary": {"ChecksStatus": "Failed"},
    },
}


@pytest.mark.parametrize("tool", WORSE_THAN_COUNTS)
def test_verdict_worse_than_counts_is_an_error(tool):
    assert parse(WORSE_THAN_COUNTS[tool]).outcome == "error"


@pytest.mark.parametrize(
    "report",
    [jest(success=True), pytest_json(), sarif(toolExecutionNotifications=[{"level": "note"}])],
)
def test_clean_run_passes(report):
    assert parse(report).outcome == "pass"


def test_aborted_run_stays_an_error_among_other_files():
    kind = detect_report_kind(io.BytesIO(b"<testsuite/>"), limit=LIMIT)
    [merged] = kind.together([parse(jest(success=False)), parse(jest())])
    assert merged.outcome == "error"


def test_failed_file_counts_as_an_error_until_it_runs_again():
    kind = detect_report_kind(io.BytesIO(b"<testsuite/>"), limit=LIMIT)
    failed = parse(jest("failed", success=False))
    assert failed.facts["errors"] == 1
    assert list(kind.what_stays([failed], parse(jest()))) == [None]


def test_cases_in_different_files_are_not_retries():
    cases = '<testcase name="a" file="x.py"><failure/></testcase><testcase name="a" file="y.py"/>'
    facts = parse(f"<testsuite>{cases}</testsuite>").facts
    assert (facts["tests"], facts["failed"], facts["flaky"]) == (2, 1, 0)


def test_case_that_fails_only_by_its_status_attribute():
    assert parse('<testsuite><testcase name="a" status="failed"/></testsuite>').facts["failed"] == 1


def test_pytest_rerun_is_flaky_only_if_its_last_attempt_passed():
    facts = parse(pytest_json(outcome="rerun")).facts
    assert (facts["passed"], facts["flaky"]) == (1, 1)
    assert parse(pytest_json(outcome="rerun", call="failed")).outcome == "fail"


def test_snyk_container_includes_applications():
    facts = parse(snyk("low", applications=[snyk("critical")])).facts
    assert (facts["critical"], facts["low"]) == (1, 1)


@pytest.mark.parametrize(("event", "fixable"), [("fixed", 1), ("last_affected", 0)])
def test_osv_reads_fixed_versions(event, fixable):
    affected = [{"package": {"name": "x"}, "ranges": [{"events": [{event: "2"}]}]}]
    package = {
        "package": {"name": "x"},
        "vulnerabilities": [{"id": "A", "affected": affected}],
        "groups": [{"ids": ["A"], "max_severity": "9.1"}],
    }
    assert parse({"results": [{"packages": [package]}]}).facts["fixable"]["critical"] == fixable


@pytest.mark.parametrize("order", [1, -1])
def test_cyclonedx_worst_rating_counts(order):
    ratings = [{"severity": "medium"}, {"score": 9.8}][::order]
    assert parse(cyclonedx(*ratings)).facts["critical"] == 1


def test_fixable_is_absent_when_any_report_has_no_fix_data():
    unknown = parse(cyclonedx({"severity": "critical"}))
    kind = detect_report_kind(io.BytesIO(json.dumps(snyk()).encode()), limit=LIMIT)
    for parsed in (unknown, *kind.together([unknown, parse(snyk("critical"))])):
        assert "critical" not in parsed.facts["fixable"]
        assert parsed.facts["fixable"]["high"] == 0


@pytest.mark.parametrize(
    ("report", "absent"),
    [
        ("1..1\nok 1\n", {"flaky", "duration_seconds"}),
        (
            {"metrics": {"http_reqs": {"count": 9}}, "root_group": {}},
            {"failed_requests", "error_percent"},
        ),
        ({"Total": {"sampleCount": 9}}, {"failed_requests", "error_percent"}),
        (
            [{"code": "DL1", "level": "info", "line": 1, "file": "Dockerfile"}],
            {"passed", "skipped"},
        ),
        ({"matches": [{"vulnerability": {"id": "A"}}]}, {"known_exploited"}),
        ({"dependencies": [{"name": "x", "vulns": []}]}, {"suppressed"}),
    ],
    ids=["tap", "k6", "jmeter", "hadolint", "old-grype", "pip-audit"],
)
def test_facts_that_format_lacks_are_absent(report, absent):
    assert not absent & parse(report).facts.keys()


def test_yarn_audit_may_start_with_a_warning():
    summary = {"type": "auditSummary", "data": {"totalDependencies": 3}}
    assert parse({"type": "warning", "data": "No license field"}, summary).outcome == "pass"


@pytest.mark.parametrize("lines", [1, 2])
def test_yarn_4_audit(lines):
    advisories = [{"value": "x", "children": {"ID": n, "Severity": "high"}} for n in range(lines)]
    assert parse(*advisories).facts["high"] == lines


@pytest.mark.parametrize(("request_succeeded", "requests"), [("true", 2), ("false", 1)])
def test_jmeter_transaction_counts_unless_its_requests_have_rows(request_succeeded, requests):
    facts = parse(
        "timeStamp,elapsed,label,responseMessage,success\n"
        f"1790000000000,5,cart,,{request_succeeded}\n"
        '1790000000000,5,buy,"Number of samples in transaction : 1, number of failing samples : 1",false\n'
    ).facts
    assert (facts["requests"], facts["failed_requests"]) == (requests, 1)


@pytest.mark.parametrize("written", ["2.300", "2,300"])
def test_locust_percentile_with_grouped_digits_is_rejected(written):
    with pytest.raises(EvidenceRejected, match="column 95%"):
        parse(f"Name;Request Count;Failure Count;95%\nAggregated;5;0;{written}\n")
