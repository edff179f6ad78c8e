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
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping
from releases.parsers.load_tools.port import Load, Numbers
from releases.parsers.port import Facts
from releases.parsers.values import number, objects, text

_SHARES: Final = {"median_ms": 0.5, "p90_ms": 0.9, "p95_ms": 0.95, "p99_ms": 0.99, "max_ms": 1.0}
_DELIMITERS: Final = (",", ";", "\t")
_COLUMNS_OF_LOCUST: Final = frozenset({"request count", "failure count", "name"})
_COLUMNS_OF_JMETER: Final = frozenset({"timestamp", "elapsed", "success"})
_OF_LOCUST: Final = {
    "average response time": "mean_ms", "median response time": "median_ms", "90%": "p90_ms",
    "95%": "p95_ms", "99%": "p99_ms", "max response time": "max_ms",
}  # fmt: skip
_OF_JMETER: Final = {
    "meanResTime": "mean_ms", "medianResTime": "median_ms", "pct1ResTime": "p90_ms",
    "pct2ResTime": "p95_ms", "pct3ResTime": "p99_ms", "maxResTime": "max_ms",
}  # fmt: skip
_OF_GATLING: Final = {
    "meanResponseTime": "mean_ms", "percentiles1": "median_ms", "percentiles3": "p95_ms",
    "percentiles4": "p99_ms", "maxResponseTime": "max_ms",
}  # fmt: skip
_SECONDS_SINCE_1970: Final = range(10**9, 10**10)
_OF_A_CONTROLLER: Final = "Number of samples in transaction"
_COUNT: Final = re.compile(r"\d{1,9}")
_GROUPED_DIGITS: Final = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
"""1.400 can mean 1400 or 1.4, depending on the locale of the spreadsheet that saved it."""


def is_locust(document: Json) -> bool:
    """Return whether the document is the output of `locust --json`."""
    first = next(objects(document), {})
    return {"num_requests", "num_failures"} <= first.keys()


def locust(document: Json) -> Load:
    """Parse Locust's JSON. Percentiles are computed from its response time histogram."""
    endpoints: dict[str, Numbers] = {}
    all_times = Counter[float]()
    for entry in objects(document):
        times = Counter[float]()
        for milliseconds, count in as_mapping(entry.get("response_times")).items():
            times[number(milliseconds) or 0] += int(number(count) or 0)
        all_times.update(times)
        name = f"{text(entry, 'method')} {text(entry, 'name')}".strip()
        requests, failed = (
            number(entry.get(field)) or 0 for field in ("num_requests", "num_failures")
        )
        endpoints[name] = Numbers(int(requests), int(failed), times_of(times))
    return Load("Locust", _sum(endpoints.values(), times_of(all_times)), endpoints)


def is_jmeter(document: Json) -> bool:
    """Return whether the document is the `statistics.json` of a JMeter dashboard."""
    return "sampleCount" in as_mapping(as_mapping(document).get("Total"))


def jmeter(document: Json) -> Load:
    """Parse the dashboard statistics, assuming JMeter's default percentiles of 90, 95 and 99."""
    endpoints = {name: _sampled(as_mapping(entry)) for name, entry in as_mapping(document).items()}
    return Load("JMeter", endpoints.pop("Total"), endpoints)


def _sampled(stats: Facts) -> Numbers:
    return Numbers(
        int(number(stats.get("sampleCount")) or 0),
        _count(stats.get("errorCount")),
        _times(stats, _OF_JMETER),
        number(stats.get("throughput")),
    )


def _count(value: Json) -> int | None:
    count = number(value)
    return None if count is None else int(count)


def is_gatling(document: Json) -> bool:
    """Return whether the document is Gatling's `stats.json` or `global_stats.json`."""
    report = as_mapping(document)
    stats = as_mapping(report.get("stats")) or report
    return "total" in as_mapping(stats.get("numberOfRequests"))


def gatling(document: Json) -> Load:
    """Parse the global statistics and, if present, those of each request."""
    report = as_mapping(document)
    requests = as_mapping(report.get("contents")).values()
    endpoints = {
        text(entry, "name"): _measured(as_mapping(as_mapping(entry).get("stats")))
        for entry in requests
    }
    return Load("Gatling", _measured(as_mapping(report.get("stats")) or report), endpoints)


def _measured(stats: Facts) -> Numbers:
    counts = as_mapping(stats.get("numberOfRequests"))
    totals: Facts = {name: as_mapping(entry).get("total") for name, entry in stats.items()}
    return Numbers(
        int(number(counts.get("total")) or 0),
        _count(counts.get("ko")),
        _times(totals, _OF_GATLING),
        number(totals.get("meanNumberOfRequestsPerSecond")),
    )


def in_lines(content: str) -> Load:
    """Parse a CSV report: Locust's `_stats.csv`, or JMeter results with one row per request.

    Accepts the delimiters and capitalization that spreadsheets produce. An invalid number is
    rejected, because treating it as 0 would make a slow or failing run look better.
    """
    lines = content.splitlines()
    header_index = next((index for index, line in enumerate(lines) if has_columns(line)), 0)
    lines = lines[header_index:]
    delimiter = max(_DELIMITERS, key=lines[0].count) if lines else ","
    rows = csv.DictReader(lines, delimiter=delimiter, skipinitialspace=True)
    rows.fieldnames = [_plain(name) for name in rows.fieldnames or ()]
    try:
        if set(rows.fieldnames) >= _COLUMNS_OF_LOCUST:
            return _of_table([row for row in rows if _says_something(row)])
        if set(rows.fieldnames) >= _COLUMNS_OF_JMETER:
            return _of_results(row for row in rows if _says_something(row))
    except csv.Error as error:
        raise EvidenceRejected(f"The CSV file cannot be parsed: {error}.") from None
    raise EvidenceRejected(
        "The CSV file is not a Locust _stats.csv or a JMeter results file with a header row."
    )


def has_columns(line: str) -> bool:
    """Return whether the line is the header of a Locust or JMeter CSV file."""
    names = {_plain(name) for delimiter in _DELIMITERS for name in line.split(delimiter)}
    return names >= _COLUMNS_OF_LOCUST or names >= _COLUMNS_OF_JMETER


def _plain(name: str) -> str:
    return " ".join(name.strip('"\ufeff ').lower().split())


def _says_something(row: Mapping[str, str]) -> bool:
    return any(str(value or "").strip() for value in row.values())


def _whole(row: Mapping[str, str], column: str) -> int:
    """Return a column's integer value. Separators are rejected because 1.010 is ambiguous."""
    value = (row.get(column) or "").strip()
    if not value.isdecimal():
        raise EvidenceRejected(
            f"The column {column} has the value {value[:40] or 'nothing'!r}, which is not an "
            "integer. Upload the file exactly as the tool wrote it."
        )
    return int(value)


def _locust_times(row: Mapping[str, str]) -> dict[str, float]:
    """Return the response times. Locust writes integer percentiles, so a separator is rejected."""
    for column in _OF_LOCUST:
        if column.endswith("%") and _GROUPED_DIGITS.fullmatch((row.get(column) or "").strip()):
            _whole(row, column)
    times = _times(row, _OF_LOCUST)
    ambiguous = {
        fact
        for column, fact in _OF_LOCUST.items()
        if _GROUPED_DIGITS.fullmatch((row.get(column) or "").strip())
    }
    return {fact: value for fact, value in times.items() if fact not in ambiguous}


def _requests(rows: Iterable[Mapping[str, str]]) -> Iterator[Mapping[str, str]]:
    """Yield the rows that count as requests.

    A transaction controller's row duplicates the requests it contains. With "Generate parent
    sample", those requests have no rows of their own. If the other rows cannot account for a
    transaction's counts, the transaction's rows are used instead.
    """
    transactions = defaultdict(list)
    requests = failures = 0
    for row in rows:
        if (row.get("responsemessage") or "").startswith(_OF_A_CONTROLLER):
            transactions[row.get("label")].append(row)
        else:
            requests, failures = requests + 1, failures + _has_failed(row)
            yield row
    for runs in transactions.values():
        samples = sum(int(n) for row in runs for n in _COUNT.findall(row["responsemessage"])[:1])
        if samples > requests or sum(map(_has_failed, runs)) > failures:
            yield from runs


def _has_failed(row: Mapping[str, str]) -> bool:
    return (row["success"] or "").strip().lower() != "true"


def _of_table(rows: Sequence[Mapping[str, str]]) -> Load:
    endpoints = {
        f"{(row.get('type') or '').strip()} {(row['name'] or '').strip()}".strip(): Numbers(
            _whole(row, "request count"),
            _whole(row, "failure count"),
            _locust_times(row),
            number(row.get("requests/s", "")),
        )
        for row in rows
    }
    total = endpoints.pop("Aggregated", None)
    return Load("Locust", total or _sum(endpoints.values(), {}), endpoints)


def _of_results(rows: Iterable[Mapping[str, str]]) -> Load:
    times: dict[str, Counter[float]] = defaultdict(Counter)
    failed = Counter[str]()
    all_times = Counter[float]()
    started_ms, ended_ms = float("inf"), 0.0
    for row in _requests(rows):
        label, elapsed = row.get("label") or "", _whole(row, "elapsed")
        start_ms = _milliseconds(row)
        started_ms, ended_ms = min(started_ms, start_ms), max(ended_ms, start_ms + elapsed)
        times[label][elapsed] += 1
        all_times[elapsed] += 1
        failed[label] += _has_failed(row)
    endpoints = {
        label: Numbers(histogram.total(), failed[label], times_of(histogram))
        for label, histogram in times.items()
    }
    seconds = (ended_ms - started_ms) / 1000 if ended_ms else None
    return Load("JMeter", _sum(endpoints.values(), times_of(all_times)), endpoints, seconds)


def _milliseconds(row: Mapping[str, str]) -> float:
    """Return a request's start time in milliseconds. Timestamps in seconds are converted."""
    value = (row.get("timestamp") or "").strip()
    # `timestamp_format=yyyy/MM/dd HH:mm:ss.SSS`, as suggested in bin/jmeter.properties.
    if value.count(":") > 1:
        with suppress(ValueError):
            at = datetime.fromisoformat(value.replace("/", "-"))
            return round(at.replace(tzinfo=at.tzinfo or UTC).timestamp() * 1000)
    count = _whole(row, "timestamp")
    return count * 1000 if count in _SECONDS_SINCE_1970 else count


def times_of(histogram: Mapping[float, int]) -> dict[str, float]:
    """Return the mean and percentiles of a histogram of milliseconds; empty if it has no samples."""
    total = sum(histogram.values())
    if total <= 0:
        return {}
    ordered = sorted(histogram)
    cumulative = list(accumulate(histogram[latency] for latency in ordered))
    mean = sum(latency * count for latency, count in histogram.items()) / total
    latencies = {"mean_ms": round(mean, 3)}
    for name, quantile in _SHARES.items():
        rank = ceil(quantile * total)
        latencies[name] = next(
            latency for latency, count in zip(ordered, cumulative, strict=True) if count >= rank
        )
    return latencies


def _times(
    stats: Mapping[str, Json] | Mapping[str, str], names: Mapping[str, str]
) -> dict[str, float]:
    latencies = {fact: number(stats.get(field)) for field, fact in names.items()}
    return {name: value for name, value in latencies.items() if value is not None}


def _sum(endpoints: Iterable[Numbers], times: Mapping[str, float]) -> Numbers:
    parts = list(endpoints)
    return Numbers(
        sum(stats.requests for stats in parts), sum(stats.failed or 0 for stats in parts), times
    )


IN_JSON: Final = ((is_locust, locust), (is_jmeter, jmeter), (is_gatling, gatling))
