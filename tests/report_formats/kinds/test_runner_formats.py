"""Native test runner reports give the same facts as JUnit, and an aborted run never passes."""

import io
import json

import pytest

from report_formats.kinds.junit import JUnitParser
from report_formats.outcomes import EvidenceOutcome
from report_formats.sniffing import preview_report

PARSER = JUnitParser()

# Each report has one passed test, one that failed with "no" and one that was skipped.
FORMS = {
    "playwright": {
        "config": {"env": {"TOKEN": "hunter2"}},
        "errors": [],
        "suites": [
            {
                "title": "pay.spec.ts",
                "specs": [
                    {"title": "a", "tests": [{"status": "expected", "results": [{}]}]},
                    {"title": "b", "tests": [{"status": "skipped", "results": []}]},
                ],
                "suites": [
                    {
                        "title": "inner",
                        "specs": [
                            {
                                "title": "c",
                                "tests": [
                                    {
                                        "status": "unexpected",
                                        "results": [{"error": {"message": "no"}}],
                                    }
                                ],
                            }
                        ],
                    }
                ],
            }
        ],
    },
    "pytest": {
        "created": 1800000000.5,
        "duration": 2,
        "exitcode": 1,
        "summary": {"total": 3},
        "tests": [
            {"nodeid": "t.py::a", "outcome": "passed"},
            {"nodeid": "t.py::b", "outcome": "xfailed"},
            {"nodeid": "t.py::c", "outcome": "failed", "call": {"crash": {"message": "no"}}},
        ],
    },
    "mochawesome": {
        "stats": {"passes": 1},
        "results": [
            {
                "suites": [
                    {
                        "title": "pay",
                        "tests": [
                            {"title": "a", "state": "passed"},
                            {"title": "b", "state": "pending", "pending": True},
                            {"title": "c", "state": "failed", "err": {"message": "no"}},
                        ],
                    }
                ]
            }
        ],
    },
    "cypress": {
        "totalTests": 3,
        "runs": [
            {
                "spec": {"name": "pay.cy.js"},
                "tests": [
                    {"title": ["pay", "a"], "state": "passed"},
                    {"title": ["pay", "b"], "state": "pending"},
                    {"title": ["pay", "c"], "state": "failed", "displayError": "no"},
                ],
            }
        ],
    },
    "ctrf": {
        "results": {
            "tool": {"name": "go"},
            "summary": {"tests": 3},
            "tests": [
                {"name": "a", "status": "passed"},
                {"name": "b", "status": "pending"},
                {"name": "c", "status": "failed", "message": "no"},
            ],
        }
    },
    "jest": {
        "numTotalTests": 3,
        "testResults": [
            {
                "name": "pay.test.js",
                "status": "failed",
                "assertionResults": [
                    {"title": "a", "status": "passed"},
                    {"title": "b", "status": "todo"},
                    {"title": "c", "status": "failed", "failureMessages": ["no"]},
                ],
            }
        ],
    },
    "cucumber": [
        {
            "keyword": "Feature",
            "name": "pay",
            "elements": [
                {"type": "background", "steps": [{"result": {"status": "passed"}}]},
                {"name": "a", "steps": [{"result": {"status": "passed"}}]},
                {"name": "b", "steps": [{"result": {"status": "skipped"}}]},
                {"name": "c", "steps": [{"result": {"status": "undefined"}}]},
            ],
        }
    ],
    "go": """{"Time":"2026-11-01T10:00:00Z","Action":"start","Package":"pay"}
{"Action":"run","Package":"pay","Test":"TestA"}\n{"Action":"pass","Package":"pay","Test":"TestA"}
{"Action":"run","Package":"pay","Test":"TestB"}\n{"Action":"skip","Package":"pay","Test":"TestB"}
{"Action":"run","Package":"pay","Test":"TestC"}\n{"Action":"output","Package":"pay","Test":"TestC","Output":"no"}
{"Action":"fail","Package":"pay","Test":"TestC"}\n{"Action":"fail","Package":"pay","Elapsed":0.1}
""",
    "nunit 2": """<test-results><test-suite time="1"><results><test-case name="a" result="Success"/>
        <test-suite><results><test-case name="b" result="Ignored"/><test-case name="c" result="Failure">
        <failure><message>no</message></failure></test-case></results></test-suite></results></test-suite>
        </test-results>""",
    "xunit 1": """<assembly time="1"><class><test type="Pay" method="a" result="Pass"/>
        <test type="Pay" method="b" result="Skip"/><test type="Pay" method="c" result="Fail"><failure>
        <message>no</message></failure></test></class></assembly>""",
    "nunit": """<test-run duration="1"><test-suite><test-suite>
        <test-case classname="Pay" name="a" result="Passed"/><test-case name="b" result="Skipped"/>
        <test-case name="c" result="Failed"><failure><message>no</message></failure></test-case>
        </test-suite></test-suite></test-run>""",
    "xunit": """<assemblies><assembly time="1"><collection>
        <test type="Pay" method="a" result="Pass"/><test type="Pay" method="b" result="Skip"/>
        <test type="Pay" method="c" result="Fail"><failure><message>no</message></failure></test>
        </collection></assembly></assemblies>""",
    "trx": """<TestRun xmlns="http://microsoft.com/schemas/VisualStudio/TeamTest/2010"><Results>
        <UnitTestResult testName="a" outcome="Passed" duration="00:00:01.5"/>
        <UnitTestResult testName="b" outcome="NotExecuted"/><UnitTestResult testName="c" outcome="Failed">
        <Output><ErrorInfo><Message>no</Message></ErrorInfo></Output></UnitTestResult></Results>
        <ResultSummary outcome="Failed"/></TestRun>""",
    "robot": """<robot generator="Robot 7"><suite name="Pay">
        <test name="a"><kw><status status="FAIL">inner</status></kw><status status="PASS"/></test>
        <test name="b"><status status="SKIP"/></test><test name="c"><status status="FAIL">no</status></test>
        </suite></robot>""",
    "tap": "TAP version 14\n1..3\nok 1 - a\nok 2 - b # SKIP later\nnot ok 3 - c\n  ---\n  no\n",
}


def as_stream(report):
    return io.BytesIO((report if isinstance(report, str) else json.dumps(report)).encode())


def parse(report):
    return PARSER.parse(as_stream(report), limit=10**7)


@pytest.mark.parametrize("report", FORMS.values(), ids=FORMS)
def test_every_runner_gives_same_facts(report):
    parsed = parse(report)
    facts = parsed.facts
    assert parsed.outcome is EvidenceOutcome.FAIL
    assert (facts["tests"], facts["passed"], facts["failed"], facts["skipped"]) == (3, 1, 1, 1)
    assert len(facts["failures"]) == 1
    assert PARSER.looks_like(preview_report(as_stream(report), limit=10**7))


@pytest.mark.parametrize(
    "report",
    [
        {"config": {}, "suites": [], "errors": [{"message": "global setup"}]},
        {"created": 1, "exitcode": 3, "summary": {}, "tests": []},
        {"created": 1, "exitcode": 0, "summary": {"total": 9}},
        {"status": "failed", "failures": 1, "message": "no browser"},
        {"result": "FAILED", "failedTests": []},
        '<TestRun><ResultSummary outcome="Aborted"/></TestRun>',
        "1..3\nok 1\nok 2\n",
        "ok 1\nBail out! no database\n",
        "ok 1\n",
    ],
)
def test_aborted_run_is_an_error(report):
    assert parse(report).outcome is EvidenceOutcome.ERROR


@pytest.mark.parametrize(
    "report", [{"config": {}, "suites": [], "errors": []}, "<robot/>", "1..0\n", "<assemblies/>"]
)
def test_report_without_tests_is_inconclusive(report):
    assert parse(report).outcome is EvidenceOutcome.INCONCLUSIVE


def test_skipped_by_failed_hook_is_an_error():
    tests = [{"title": "a", "state": "passed"}, {"title": "b", "state": None, "skipped": True}]
    report = {"stats": {"passes": 1}, "results": [{"title": "pay", "tests": tests}]}
    assert parse(report).facts["errors"] == 1


def test_that_passed_on_retry_is_flaky():
    attempts = [{"error": {"message": "slow"}}, {}]
    spec = {"title": "a", "tests": [{"status": "flaky", "results": attempts}]}
    facts = parse({"config": {}, "errors": [], "suites": [{"title": "s", "specs": [spec]}]}).facts
    assert (facts["passed"], facts["flaky"], facts["failures"]) == (1, 1, [])


TEST_EVENT = '{"Action":"%s","Package":"pay","Test":"%s"}\n'
PACKAGE_EVENT = '{"Action":"%s","Package":"pay"}\n'


@pytest.mark.parametrize(
    ("events", "counts"),
    [
        # A test that panics has no result and fails its package.
        (TEST_EVENT % ("run", "TestA") + PACKAGE_EVENT % "fail", (0, 0, 1, 0)),
        # A package that does not compile has no tests.
        (PACKAGE_EVENT % "start" + PACKAGE_EVENT % "fail", (0, 0, 1, 0)),
        # gotestsum --rerun-fails reruns the failed test.
        (
            TEST_EVENT % ("fail", "TestA") + PACKAGE_EVENT % "fail"
            + TEST_EVENT % ("pass", "TestA") + PACKAGE_EVENT % "pass",
            (1, 0, 0, 1),
        ),
        # go test -count=2 where one of the two runs fails.
        (TEST_EVENT % ("pass", "TestA") + TEST_EVENT % ("fail", "TestA") + PACKAGE_EVENT % "fail",
         (1, 1, 0, 0)),
    ],
)  # fmt: skip
def test_failed_go_package_is_always_counted(events, counts):
    facts = parse(events).facts
    assert tuple(facts[name] for name in ("passed", "failed", "errors", "flaky")) == counts


def test_file_that_jest_cannot_load_is_an_error():
    file = {
        "name": "a.js",
        "status": "failed",
        "message": "Cannot find module",
        "assertionResults": [],
    }
    parsed = parse({"numTotalTests": 0, "testResults": [file]})
    assert (parsed.outcome, parsed.facts["errors"]) == (EvidenceOutcome.FAIL, 1)


def test_reports_containing_environment_are_marked_as_secret():
    assert parse(FORMS["playwright"]).holds_secrets
    assert not parse(FORMS["nunit"]).holds_secrets


def test_full_rerun_supersedes_first_report():
    first, again = parse(FORMS["ctrf"]), parse(FORMS["ctrf"])
    assert list(PARSER.what_stays([first], again)) == [None]
