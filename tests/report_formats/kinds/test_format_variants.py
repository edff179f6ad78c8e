"""Less common forms of supported formats."""

import json

import pytest

from tests.report_formats.detected import read_report


@pytest.mark.parametrize("start", ["", '{"Action":"start"}\n'])
def test_go_events_without_a_package(start):
    events = '{"Action":"run","Test":"TestA"}\n{"Action":"pass","Test":"TestA"}\n{"Action":"pass"}'
    assert read_report(start + events).summary == "1 test: 1 passed."


@pytest.mark.parametrize("category", ["sast", "secret_detection"])
def test_gitlab_report_without_a_scan_section(category):
    findings = [{"category": category, "severity": "Critical"}]
    report = read_report(json.dumps({"version": "2.3", "vulnerabilities": findings}))
    assert (report.facts["critical"], report.holds_secrets) == (1, category == "secret_detection")


@pytest.mark.parametrize(
    ("thread", "success", "requests"), [("a", "true", 1), ("b", "true", 2), ("a", "false", 2)]
)
def test_jmeter_transaction_around_its_requests_is_not_counted_again(thread, success, requests):
    report = read_report(
        "timeStamp,elapsed,label,responseCode,responseMessage,threadName,success\n"
        "1700000000010,20,Cart,200,OK,a,true\n"
        f"1700000000000,90,Visit,200,Number of samples in transaction : 4,{thread},{success}\n"
    )
    assert report.facts["requests"] == requests
