"""Locust, JMeter and Gatling.

Sources: `locustio/locust` stats.py; JMeter's user manual, "Generating Report Dashboard" and "Listeners";
`gatling/gatling` gatling-charts, StatsJsonTemplate and GlobalStatsJsonTemplate.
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
"""1.400 is 1400 or 1.4, depending on the spreadsheet that saved it."""


def is_locust(document: Json) -> bool:
    """Return whether it is what `locust --json` writes."""
    first = next(objects(document), {})
    return {"num_requests", "num_failures"} <= first.keys()


def locust(document: Json) -> Load:
    """Read the list. Percentiles are made of the times that it counts."""
    endpoints: dict[str, Numbers] = {}
    every = Counter[float]()
    for each in objects(document):
        times = Counter[float]()
        for milliseconds, count in as_mapping(each.get("response_times")).items():
            times[number(milliseconds) or 0] += int(number(count) or 0)
        every.update(times)
        name = f"{text(each, 'method')} {text(each, 'name')}".strip()
        requests, failed = (number(each.get(of)) or 0 for of in ("num_requests", "num_failures"))
        endpoints[name] = Numbers(int(requests), int(failed), times_of(times))
    return Load("Locust", _sum(endpoints.values(), times_of(every)), endpoints)


def is_jmeter(document: Json) -> bool:
    """Return whether it is `statistics.json` of JMeter's dashboard."""
    return "sampleCount" in as_mapping(as_mapping(document).get("Total"))


def jmeter(document: Json) -> Load:
    """Read the dashboard's statistics; its percentiles are 90, 95 and 99 unless somebody set others."""
    found = {name: _sampled(as_mapping(each)) for name, each in as_mapping(document).items()}
    return Load("JMeter", found.pop("Total"), found)


def _sampled(of: Facts) -> Numbers:
    return Numbers(
        int(number(of.get("sampleCount")) or 0),
        _count(of.get("errorCount")),
        _times(of, _OF_JMETER),
        number(of.get("throughput")),
    )


def _count(value: Json) -> int | None:
    count = number(value)
    return None if count is None else int(count)


def is_gatling(document: Json) -> bool:
    """Return whether it is `stats.json` or `global_stats.json` of Gatling."""
    members = as_mapping(document)
    stats = as_mapping(members.get("stats")) or members
    return "total" in as_mapping(stats.get("numberOfRequests"))


def gatling(document: Json) -> Load:
    """Read the statistics of all requests, and of each if they are there."""
    members = as_mapping(document)
    inside = as_mapping(members.get("contents")).values()
    endpoints = {
        text(each, "name"): _measured(as_mapping(as_mapping(each).get("stats"))) for each in inside
    }
    return Load("Gatling", _measured(as_mapping(members.get("stats")) or members), endpoints)


def _measured(of: Facts) -> Numbers:
    counts = as_mapping(of.get("numberOfRequests"))
    totals: Facts = {name: as_mapping(each).get("total") for name, each in of.items()}
    return Numbers(
        int(number(counts.get("total")) or 0),
        _count(counts.get("ko")),
        _times(totals, _OF_GATLING),
        number(totals.get("meanNumberOfRequestsPerSecond")),
    )


def in_lines(written: str) -> Load:
    """Read a table: Locust's `_stats.csv`, or JMeter's results with a line for each request.

    Spreadsheets save both with other separators and other letters. A number that is none is refused: taken
    for nothing, it would make a slow or failing run look better.
    """
    lines = written.splitlines()
    begins = next((at for at, line in enumerate(lines) if has_columns(line)), 0)
    lines = lines[begins:]
    delimiter = max(_DELIMITERS, key=lines[0].count) if lines else ","
    rows = csv.DictReader(lines, delimiter=delimiter, skipinitialspace=True)
    rows.fieldnames = [_plain(name) for name in rows.fieldnames or ()]
    try:
        if set(rows.fieldnames) >= _COLUMNS_OF_LOCUST:
            return _of_table([row for row in rows if _says_something(row)])
        if set(rows.fieldnames) >= _COLUMNS_OF_JMETER:
            return _of_results(row for row in rows if _says_something(row))
    except csv.Error as error:
        raise EvidenceRejected(f"The table cannot be read: {error}.") from None
    raise EvidenceRejected(
        "The table is neither Locust's _stats.csv nor a result file of JMeter with its column names."
    )


def has_columns(line: str) -> bool:
    """Return whether a line names the columns of one of the tables."""
    names = {_plain(name) for delimiter in _DELIMITERS for name in line.split(delimiter)}
    return names >= _COLUMNS_OF_LOCUST or names >= _COLUMNS_OF_JMETER


def _plain(name: str) -> str:
    return " ".join(name.strip('"\ufeff ').lower().split())


def _says_something(row: Mapping[str, str]) -> bool:
    return any(str(value or "").strip() for value in row.values())


def _whole(row: Mapping[str, str], column: str) -> int:
    """Return a number as the tools write it; 1.010 may be a thousand and ten, or one."""
    written = (row.get(column) or "").strip()
    if not written.isdecimal():
        raise EvidenceRejected(
            f"The table has {written[:40] or 'nothing'!r} in the column {column}, which is no whole number. "
            "Send the file as the tool wrote it."
        )
    return int(written)


def _locust_times(row: Mapping[str, str]) -> dict[str, float]:
    """Return the times. Locust writes whole percentiles, so a separator in one is a spreadsheet's."""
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

    A transaction controller's row repeats the requests inside it. With "Generate parent sample" these have
    no rows of their own, which shows in counts that the other rows cannot account for: then the
    transaction's rows count instead.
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
    found = {
        f"{(row.get('type') or '').strip()} {(row['name'] or '').strip()}".strip(): Numbers(
            _whole(row, "request count"),
            _whole(row, "failure count"),
            _locust_times(row),
            number(row.get("requests/s", "")),
        )
        for row in rows
    }
    total = found.pop("Aggregated", None)
    return Load("Locust", total or _sum(found.values(), {}), found)


def _of_results(rows: Iterable[Mapping[str, str]]) -> Load:
    times: dict[str, Counter[float]] = defaultdict(Counter)
    failed = Counter[str]()
    every = Counter[float]()
    began, ended = float("inf"), 0.0
    for row in _requests(rows):
        label, elapsed = row.get("label") or "", _whole(row, "elapsed")
        at = _milliseconds(row)
        began, ended = min(began, at), max(ended, at + elapsed)
        times[label][elapsed] += 1
        every[elapsed] += 1
        failed[label] += _has_failed(row)
    endpoints = {
        label: Numbers(of.total(), failed[label], times_of(of)) for label, of in times.items()
    }
    seconds = (ended - began) / 1000 if ended else None
    return Load("JMeter", _sum(endpoints.values(), times_of(every)), endpoints, seconds)


def _milliseconds(row: Mapping[str, str]) -> float:
    """Return when a request began. Seconds taken for milliseconds would be a thousand times the load."""
    written = (row.get("timestamp") or "").strip()
    # `timestamp_format=yyyy/MM/dd HH:mm:ss.SSS`, as bin/jmeter.properties proposes.
    if written.count(":") > 1:
        with suppress(ValueError):
            at = datetime.fromisoformat(written.replace("/", "-"))
            return round(at.replace(tzinfo=at.tzinfo or UTC).timestamp() * 1000)
    count = _whole(row, "timestamp")
    return count * 1000 if count in _SECONDS_SINCE_1970 else count


def times_of(counted: Mapping[float, int]) -> dict[str, float]:
    """Return mean and percentiles of milliseconds and how often each came; nothing for none."""
    total = sum(counted.values())
    if total <= 0:
        return {}
    ordered = sorted(counted)
    until = list(accumulate(counted[each] for each in ordered))
    mean = sum(each * count for each, count in counted.items()) / total
    found = {"mean_ms": round(mean, 3)}
    for name, share in _SHARES.items():
        wanted = ceil(share * total)
        found[name] = next(
            each for each, count in zip(ordered, until, strict=True) if count >= wanted
        )
    return found


def _times(
    of: Mapping[str, Json] | Mapping[str, str], names: Mapping[str, str]
) -> dict[str, float]:
    found = {ours: number(of.get(theirs)) for theirs, ours in names.items()}
    return {name: value for name, value in found.items() if value is not None}


def _sum(each: Iterable[Numbers], times: Mapping[str, float]) -> Numbers:
    parts = list(each)
    return Numbers(sum(one.requests for one in parts), sum(one.failed or 0 for one in parts), times)


IN_JSON: Final = ((is_locust, locust), (is_jmeter, jmeter), (is_gatling, gatling))
