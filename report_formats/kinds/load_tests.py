"""Parser for load test results: error rates and response times."""

from math import ceil
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import detect_bom_encoding, read_text, truncate_line
from report_formats.parsing.json_or_xml import read_document
from report_formats.port import Facts, Parsed
from report_formats.readers.load_tests import is_load_report, read_load_report
from report_formats.readers.load_tests.base import LATENCY_FACTS, LoadTestResult, RequestStats
from report_formats.readers.load_tests.locust_jmeter_gatling import is_csv_header, read_csv_report
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
_MAX_LISTED_ENDPOINTS: Final = 200
_SNIFF_BYTES: Final = 4096
_MAX_HEADER_SEARCH_LINES: Final = 10
"""Number of leading lines in which to search for the CSV header."""


class LoadTest(Kind):
    """The `load` evidence kind. Response times are in milliseconds."""

    kind = "load"
    version = "3"
    title = "Load test"
    report = "load test report"
    hint = "Load test: k6, JMeter, Locust or Gatling"
    facts = {
        "requests": "requests",
        "failed_requests": "number of failed requests",
        "error_percent": "percentage of failed requests, rounded up",
        "requests_per_second": "average request rate",
        "duration_seconds": "duration of the test",
        "mean_ms": "mean response time",
        "median_ms": "median response time",
        "p90_ms": "90th percentile response time",
        "p95_ms": "95th percentile response time",
        "p99_ms": "99th percentile response time",
        "max_ms": "maximum response time",
        "checks_passed": "number of passed k6 checks",
        "checks_failed": "number of failed k6 checks",
        "thresholds_passed": "number of passed k6 thresholds",
        "thresholds_failed": "number of failed k6 thresholds; absent if none are defined",
        "endpoints": "the same statistics by endpoint",
    }
    problem_nouns = {
        "failed_requests": ("failed request", "failed requests"),
        "thresholds_failed": ("missed threshold", "missed thresholds"),
    }
    presets = (
        Preset(
            "fast-enough",
            "p95 latency is at most {milliseconds} ms and at most {percent}% of requests fail",
            "evidence.p95_ms <= {milliseconds} && evidence.error_percent <= {percent}",
            {"milliseconds": 500, "percent": 1},
        ),
    )
    first_facts = ("requests", "error_percent", "p95_ms", "thresholds_failed")
    facts_for_rules = ("endpoints",)
    adverse_facts = (
        AdverseFact("failed_requests", "Failed requests"),
        AdverseFact("checks_failed", "Failed checks"),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        return is_load_report(look.document) or _is_csv_report(look.begins)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        limit = min(limit, MAX_REPORT_BYTES)
        head = stream.read(_SNIFF_BYTES)
        stream.seek(0)
        if _is_csv_report(head.decode(detect_bom_encoding(head) or "utf-8", errors="replace")):
            result = read_csv_report(read_text(stream, limit=limit))
        else:
            json_result = read_load_report(read_document(stream, limit=limit))
            if json_result is None:
                raise EvidenceRejected(
                    "The load test format is not supported. Upload a k6 summary, JMeter's "
                    "statistics.json or results CSV, Locust's _stats.csv or JSON, or Gatling's "
                    "stats.json."
                )
            result = json_result
        facts = _build_facts(result)
        outcome, summary = _evaluate_outcome(result, facts)
        return Parsed(
            outcome,
            facts,
            summary,
            result.tool,
            holds_secrets=result.holds_secrets,
            tools=(result.tool,),
            subjects=list(result.endpoints),
        )


def _is_csv_report(head: str) -> bool:
    if head.lstrip("\ufeff \t\r\n").startswith(("{", "[")):
        return False
    return any(is_csv_header(line) for line in head.splitlines()[:_MAX_HEADER_SEARCH_LINES])


def _build_facts(result: LoadTestResult) -> dict[str, Json]:
    busiest = sorted(result.endpoints.items(), key=lambda endpoint: -endpoint[1].requests)
    facts: dict[str, Json] = {
        **_build_request_facts(result.total),
        "endpoints": {
            truncate_line(name, 200): _build_request_facts(stats)
            for name, stats in busiest[:_MAX_LISTED_ENDPOINTS]
        },
    }
    if result.seconds is not None:
        facts["duration_seconds"] = round(result.seconds, 3)
    if result.checks is not None:
        facts["checks_passed"], facts["checks_failed"] = result.checks
    if result.thresholds is not None:
        facts["thresholds_passed"], facts["thresholds_failed"] = result.thresholds
    return facts


def _build_request_facts(stats: RequestStats) -> dict[str, Json]:
    facts: dict[str, Json] = {"requests": stats.requests}
    if stats.failed is not None:
        facts["failed_requests"] = stats.failed
    if stats.failed is not None and stats.requests > 0:
        # Round up so that a single failed request never shows as 0%.
        facts["error_percent"] = ceil(stats.failed * 10_000 / stats.requests) / 100
    facts |= {name: round(stats.times[name], 3) for name in LATENCY_FACTS if name in stats.times}
    if stats.per_second is not None:
        facts["requests_per_second"] = round(stats.per_second, 3)
    return facts


def _evaluate_outcome(result: LoadTestResult, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if result.total.requests <= 0:
        return EvidenceOutcome.INCONCLUSIVE, f"{result.tool} sent no requests."
    summary = f"{result.total.requests} requests"
    if "error_percent" in facts:
        summary += f", {facts['error_percent']:g}% failed"
    if "p95_ms" in facts:
        summary += f"; p95 latency {facts['p95_ms']:g} ms"
    if result.thresholds and result.thresholds[1]:
        threshold_count = (
            "1 threshold was"
            if result.thresholds[1] == 1
            else f"{result.thresholds[1]} thresholds were"
        )
        return EvidenceOutcome.FAIL, f"{summary}. {threshold_count} crossed."
    return EvidenceOutcome.PASS, f"{summary}."
