"""Load tests: how many requests failed, and how long they took."""

from math import ceil
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip, encoding_marked, read_text
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.load_tools import is_load, read_load
from releases.parsers.load_tools.others import has_columns, in_lines
from releases.parsers.load_tools.port import TIMES, Load, Numbers
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset

LARGEST: Final = 32 * 1024 * 1024
_ENDPOINTS: Final = 200
_BEGINS: Final = 4096
_LINES_ABOVE: Final = 10
"""Lines of a spreadsheet before that with the names of the columns."""


class LoadTest(Kind):
    """Facts: requests, failed_requests, error_percent, percentiles in milliseconds, thresholds, endpoints."""

    kind = "load"
    version = "3"
    title = "Load test"
    report = "report of a load test"
    hint = "Load: k6, JMeter, Locust or Gatling"
    facts = {
        "requests": "requests",
        "failed_requests": "requests that failed",
        "error_percent": "of 100, rounded up",
        "requests_per_second": "on average",
        "duration_seconds": "how long it took",
        "mean_ms": "mean time",
        "median_ms": "half took at most",
        "p90_ms": "90 % took at most",
        "p95_ms": "95 % took at most",
        "p99_ms": "99 % took at most",
        "max_ms": "the longest",
        "checks_passed": "of k6",
        "checks_failed": "of k6",
        "thresholds_passed": "of k6",
        "thresholds_failed": "of k6; absent where there are none",
        "endpoints": "the same for each address",
    }
    presets = (
        Preset(
            "fast-enough",
            "95 % of requests take at most {milliseconds} ms, at most {percent} % fail",
            "evidence.p95_ms <= {milliseconds} && evidence.error_percent <= {percent}",
            {"milliseconds": 500, "percent": 1},
        ),
    )
    first_facts = ("requests", "error_percent", "p95_ms", "thresholds_failed")
    facts_for_rules = ("endpoints",)

    def looks_like(self, look: Look) -> bool:
        """Return whether a tool for load writes so."""
        return is_load(look.document) or _is_table(look.begins)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the numbers in `stream`; raise EvidenceRejected for any other report."""
        limit = min(limit, LARGEST)
        begins = stream.read(_BEGINS)
        stream.seek(0)
        if _is_table(begins.decode(encoding_marked(begins) or "utf-8", errors="replace")):
            load = in_lines(read_text(stream, limit=limit))
        else:
            found = read_load(read_document(stream, limit=limit))
            if found is None:
                raise EvidenceRejected(
                    "The report is of no load test that is known: k6's summary, statistics.json or results "
                    "of JMeter, Locust's _stats.csv or JSON, or stats.json of Gatling."
                )
            load = found
        facts = _facts(load)
        outcome, said = _judged(load, facts)
        return Parsed(
            outcome,
            facts,
            said,
            load.tool,
            holds_secrets=load.holds_secrets,
            tools=(load.tool,),
            subjects=list(load.endpoints),
        )


def _is_table(begins: str) -> bool:
    if begins.lstrip("\ufeff \t\r\n").startswith(("{", "[")):
        return False
    return any(has_columns(line) for line in begins.splitlines()[:_LINES_ABOVE])


def _facts(load: Load) -> dict[str, Json]:
    busiest = sorted(load.endpoints.items(), key=lambda each: -each[1].requests)
    facts: dict[str, Json] = {
        **_numbers(load.total),
        "endpoints": {clip(name, 200): _numbers(each) for name, each in busiest[:_ENDPOINTS]},
    }
    if load.seconds is not None:
        facts["duration_seconds"] = round(load.seconds, 3)
    if load.checks is not None:
        facts["checks_passed"], facts["checks_failed"] = load.checks
    if load.thresholds is not None:
        facts["thresholds_passed"], facts["thresholds_failed"] = load.thresholds
    return facts


def _numbers(of: Numbers) -> dict[str, Json]:
    facts: dict[str, Json] = {"requests": of.requests}
    if of.failed is not None:
        facts["failed_requests"] = of.failed
    if of.failed is not None and of.requests > 0:
        # Rounded up: one request that failed is not none.
        facts["error_percent"] = ceil(of.failed * 10_000 / of.requests) / 100
    facts |= {name: round(of.times[name], 3) for name in TIMES if name in of.times}
    if of.per_second is not None:
        facts["requests_per_second"] = round(of.per_second, 3)
    return facts


def _judged(load: Load, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if load.total.requests <= 0:
        return EvidenceOutcome.INCONCLUSIVE, f"{load.tool} sent no request."
    said = f"{load.total.requests} requests"
    if "error_percent" in facts:
        said += f", {facts['error_percent']:g} % of them failed"
    if "p95_ms" in facts:
        said += f"; 95 % took at most {facts['p95_ms']:g} ms"
    if load.thresholds and load.thresholds[1]:
        crossed = (
            "1 threshold was"
            if load.thresholds[1] == 1
            else f"{load.thresholds[1]} thresholds were"
        )
        return EvidenceOutcome.FAIL, f"{said}. {crossed} crossed."
    return EvidenceOutcome.PASS, f"{said}."
