"""Readers for Locust, JMeter and Gatling reports.

Sources: `locustio/locust` stats.py; JMeter's user manual, "Generating Report Dashboard" and
"Listeners"; `gatling/gatling` gatling-charts, StatsJsonTemplate and GlobalStatsJsonTemplate.
"""

import csv
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from itertools import accumulate
from math import ceil
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.load_tests.base import LoadTestResult, RequestStats

_QUANTILES: Final = {"median_ms": 0.5, "p90_ms": 0.9, "p95_ms": 0.95, "p99_ms": 0.99, "max_ms": 1.0}
_DELIMITERS: Final = (",", ";", "\t")
_LOCUST_COLUMNS: Final = frozenset({"request count", "failure count", "name"})
_JMETER_COLUMNS: Final = frozenset({"timestamp", "elapsed", "success"})
_LOCUST_LATENCY_FIELDS: Final = {
    "average response time": "mean_ms", "median response time": "median_ms", "90%": "p90_ms",
    "95%": "p95_ms", "99%": "p99_ms", "max response time": "max_ms",
}  # fmt: skip
_JMETER_LATENCY_FIELDS: Final = {
    "meanResTime": "mean_ms", "medianResTime": "median_ms", "pct1ResTime": "p90_ms",
    "pct2ResTime": "p95_ms", "pct3ResTime": "p99_ms", "maxResTime": "max_ms",
}  # fmt: skip
_GATLING_LATENCY_FIELDS: Final = {
    "meanResponseTime": "mean_ms", "percentiles1": "median_ms", "percentiles3": "p95_ms",
    "percentiles4": "p99_ms", "maxResponseTime": "max_ms",
}  # fmt: skip
_EPOCH_SECONDS_RANGE: Final = range(10**9, 10**10)
_TRANSACTION_MESSAGE_PREFIX: Final = "Number of samples in transaction"
_COUNT_PATTERN: Final = re.compile(r"\d{1,9}")
_GROUPED_DIGITS: Final = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
"""1.400 can mean 1400 or 1.4, depending on the locale of the spreadsheet that saved it."""


def is_locust(document: Json) -> bool:
    first = next(iter_objects(document), {})
    return {"num_requests", "num_failures"} <= first.keys()


def read_locust(document: Json) -> LoadTestResult:
    """Parse Locust's JSON. Percentiles are computed from its response time histogram."""
    endpoints: dict[str, RequestStats] = {}
    all_times = Counter[float]()
    for entry in iter_objects(document):
        times = Counter[float]()
        for milliseconds, count in as_mapping(entry.get("response_times")).items():
            times[to_float(milliseconds) or 0] += int(to_float(count) or 0)
        all_times.update(times)
        name = f"{get_text(entry, 'method')} {get_text(entry, 'name')}".strip()
        requests, failed = (
            to_float(entry.get(field)) or 0 for field in ("num_requests", "num_failures")
        )
        endpoints[name] = RequestStats(int(requests), int(failed), compute_latency_stats(times))
    return LoadTestResult(
        "Locust", _sum_stats(endpoints.values(), compute_latency_stats(all_times)), endpoints
    )


def is_jmeter(document: Json) -> bool:
    """Return whether the document is the `statistics.json` of a JMeter dashboard."""
    return "sampleCount" in as_mapping(as_mapping(document).get("Total"))


def read_jmeter(document: Json) -> LoadTestResult:
    """Parse the dashboard statistics, assuming JMeter's default percentiles of 90, 95 and 99."""
    endpoints = {
        name: _parse_jmeter_stats(as_mapping(entry)) for name, entry in as_mapping(document).items()
    }
    return LoadTestResult("JMeter", endpoints.pop("Total"), endpoints)


def _parse_jmeter_stats(stats: Facts) -> RequestStats:
    return RequestStats(
        int(to_float(stats.get("sampleCount")) or 0),
        _parse_count(stats.get("errorCount")),
        _extract_latencies(stats, _JMETER_LATENCY_FIELDS),
        to_float(stats.get("throughput")),
    )


def _parse_count(value: Json) -> int | None:
    count = to_float(value)
    return None if count is None else int(count)


def is_gatling(document: Json) -> bool:
    """Return whether the document is Gatling's `stats.json` or `global_stats.json`."""
    report = as_mapping(document)
    stats = as_mapping(report.get("stats")) or report
    return "total" in as_mapping(stats.get("numberOfRequests"))


def read_gatling(document: Json) -> LoadTestResult:
    """Parse the global statistics and, if present, those of each request."""
    report = as_mapping(document)
    requests = as_mapping(report.get("contents")).values()
    endpoints = {
        get_text(entry, "name"): _parse_gatling_stats(as_mapping(as_mapping(entry).get("stats")))
        for entry in requests
    }
    return LoadTestResult(
        "Gatling", _parse_gatling_stats(as_mapping(report.get("stats")) or report), endpoints
    )


def _parse_gatling_stats(stats: Facts) -> RequestStats:
    counts = as_mapping(stats.get("numberOfRequests"))
    totals: Facts = {name: as_mapping(entry).get("total") for name, entry in stats.items()}
    return RequestStats(
        int(to_float(counts.get("total")) or 0),
        _parse_count(counts.get("ko")),
        _extract_latencies(totals, _GATLING_LATENCY_FIELDS),
        to_float(totals.get("meanNumberOfRequestsPerSecond")),
    )


def read_csv_report(content: str) -> LoadTestResult:
    """Parse a CSV report: Locust's `_stats.csv`, or JMeter results with one row per request.

    Accepts the delimiters and capitalization that spreadsheets produce. An invalid number is
    rejected, because treating it as 0 would make a slow or failing run look better.
    """
    lines = content.splitlines()
    header_index = next((index for index, line in enumerate(lines) if is_csv_header(line)), 0)
    lines = lines[header_index:]
    delimiter = max(_DELIMITERS, key=lines[0].count) if lines else ","
    rows = csv.DictReader(lines, delimiter=delimiter, skipinitialspace=True)
    rows.fieldnames = [_normalize_column_name(name) for name in rows.fieldnames or ()]
    try:
        if set(rows.fieldnames) >= _LOCUST_COLUMNS:
            return _read_locust_csv([row for row in rows if _has_values(row)])
        if set(rows.fieldnames) >= _JMETER_COLUMNS:
            return _read_jmeter_csv(row for row in rows if _has_values(row))
    except csv.Error as error:
        raise EvidenceRejected(f"The CSV file cannot be parsed: {error}.") from None
    raise EvidenceRejected(
        "The CSV file is not a Locust _stats.csv or a JMeter results file with a header row."
    )


def is_csv_header(line: str) -> bool:
    names = {
        _normalize_column_name(name) for delimiter in _DELIMITERS for name in line.split(delimiter)
    }
    return names >= _LOCUST_COLUMNS or names >= _JMETER_COLUMNS


def _normalize_column_name(name: str) -> str:
    return " ".join(name.strip('"\ufeff ').lower().split())


def _has_values(row: Mapping[str, str]) -> bool:
    return any(str(value or "").strip() for value in row.values())


def _require_int(row: Mapping[str, str], column: str) -> int:
    """Return a column's integer value. Separators are rejected because 1.010 is ambiguous."""
    value = (row.get(column) or "").strip()
    if not value.isdecimal():
        raise EvidenceRejected(
            f"The column {column} has the value {value[:40] or 'nothing'!r}, which is not an "
            "integer. Upload the file exactly as the tool wrote it."
        )
    return int(value)


def _parse_locust_latencies(row: Mapping[str, str]) -> dict[str, float]:
    """Return the response times. Locust writes integer percentiles, so a separator is rejected."""
    for column in _LOCUST_LATENCY_FIELDS:
        if column.endswith("%") and _GROUPED_DIGITS.fullmatch((row.get(column) or "").strip()):
            _require_int(row, column)
    times = _extract_latencies(row, _LOCUST_LATENCY_FIELDS)
    ambiguous = {
        fact
        for column, fact in _LOCUST_LATENCY_FIELDS.items()
        if _GROUPED_DIGITS.fullmatch((row.get(column) or "").strip())
    }
    return {fact: value for fact, value in times.items() if fact not in ambiguous}


def _iter_request_rows(rows: Iterable[Mapping[str, str]]) -> Iterator[Mapping[str, str]]:
    """Yield the rows that count as requests.

    A transaction controller's row duplicates the requests it contains. With "Generate parent
    sample", those requests have no rows of their own. If the other rows cannot account for a
    transaction's counts, the transaction's rows are used instead. A nested transaction can count
    more samples than there are rows, so a request that its thread started during it also accounts
    for it.
    """
    transactions = defaultdict(list)
    requests = failures = 0
    last_request: dict[str, float] = {}
    without_requests = set()
    for row in rows:
        thread, at = row.get("threadname") or "", to_float(row.get("timestamp")) or 0
        if (row.get("responsemessage") or "").startswith(_TRANSACTION_MESSAGE_PREFIX):
            transactions[row.get("label")].append(row)
            if not thread or last_request.get(thread, 0) <= at:
                without_requests.add(row.get("label"))
        else:
            last_request[thread] = at
            requests, failures = requests + 1, failures + _has_failed(row)
            yield row
    for label, runs in transactions.items():
        samples = sum(
            int(n) for row in runs for n in _COUNT_PATTERN.findall(row["responsemessage"])[:1]
        )
        if (samples > requests and label in without_requests) or sum(
            map(_has_failed, runs)
        ) > failures:
            yield from runs


def _has_failed(row: Mapping[str, str]) -> bool:
    return (row["success"] or "").strip().lower() != "true"


def _read_locust_csv(rows: Sequence[Mapping[str, str]]) -> LoadTestResult:
    endpoints = {
        f"{(row.get('type') or '').strip()} {(row['name'] or '').strip()}".strip(): RequestStats(
            _require_int(row, "request count"),
            _require_int(row, "failure count"),
            _parse_locust_latencies(row),
            to_float(row.get("requests/s", "")),
        )
        for row in rows
    }
    total = endpoints.pop("Aggregated", None)
    return LoadTestResult("Locust", total or _sum_stats(endpoints.values(), {}), endpoints)


def _read_jmeter_csv(rows: Iterable[Mapping[str, str]]) -> LoadTestResult:
    times: dict[str, Counter[float]] = defaultdict(Counter)
    failed = Counter[str]()
    all_times = Counter[float]()
    started_ms, ended_ms = float("inf"), 0.0
    for row in _iter_request_rows(rows):
        label, elapsed = row.get("label") or "", _require_int(row, "elapsed")
        start_ms = _parse_start_ms(row)
        started_ms, ended_ms = min(started_ms, start_ms), max(ended_ms, start_ms + elapsed)
        times[label][elapsed] += 1
        all_times[elapsed] += 1
        failed[label] += _has_failed(row)
    endpoints = {
        label: RequestStats(histogram.total(), failed[label], compute_latency_stats(histogram))
        for label, histogram in times.items()
    }
    seconds = (ended_ms - started_ms) / 1000 if ended_ms else None
    return LoadTestResult(
        "JMeter",
        _sum_stats(endpoints.values(), compute_latency_stats(all_times)),
        endpoints,
        seconds,
    )


def _parse_start_ms(row: Mapping[str, str]) -> float:
    """Return a request's start time in milliseconds. Timestamps in seconds are converted."""
    value = (row.get("timestamp") or "").strip()
    # `timestamp_format=yyyy/MM/dd HH:mm:ss.SSS`, as suggested in bin/jmeter.properties.
    if value.count(":") > 1:
        with suppress(ValueError):
            at = datetime.fromisoformat(value.replace("/", "-"))
            return round(at.replace(tzinfo=at.tzinfo or UTC).timestamp() * 1000)
    count = _require_int(row, "timestamp")
    return count * 1000 if count in _EPOCH_SECONDS_RANGE else count


def compute_latency_stats(histogram: Mapping[float, int]) -> dict[str, float]:
    """Return the mean and percentiles of a histogram of milliseconds; empty if it has no samples."""
    total = sum(histogram.values())
    if total <= 0:
        return {}
    ordered = sorted(histogram)
    cumulative = list(accumulate(histogram[latency] for latency in ordered))
    mean = sum(latency * count for latency, count in histogram.items()) / total
    latencies = {"mean_ms": round(mean, 3)}
    for name, quantile in _QUANTILES.items():
        rank = ceil(quantile * total)
        latencies[name] = next(
            latency for latency, count in zip(ordered, cumulative, strict=True) if count >= rank
        )
    return latencies


def _extract_latencies(
    stats: Mapping[str, Json] | Mapping[str, str], names: Mapping[str, str]
) -> dict[str, float]:
    latencies = {fact: to_float(stats.get(field)) for field, fact in names.items()}
    return {name: value for name, value in latencies.items() if value is not None}


def _sum_stats(endpoints: Iterable[RequestStats], times: Mapping[str, float]) -> RequestStats:
    parts = list(endpoints)
    return RequestStats(
        sum(stats.requests for stats in parts), sum(stats.failed or 0 for stats in parts), times
    )


JSON_READERS: Final = (
    (is_locust, read_locust),
    (is_jmeter, read_jmeter),
    (is_gatling, read_gatling),
)
