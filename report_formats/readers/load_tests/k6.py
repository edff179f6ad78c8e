"""Reader for k6: `--summary-export`, `handleSummary()` and the machine-readable summary of k6 2.

In the first format, a threshold that is `true` failed. In the second, `ok: true` means it passed.
Sources: `grafana/k6` internal/js/summary.go, internal/lib/summary/machinereadable.
"""

from collections.abc import Iterator
from math import ceil
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.load_tests.base import LoadTestResult, RequestStats

_LATENCY_FIELDS: Final = {
    "avg": "mean_ms", "med": "median_ms", "p(90)": "p90_ms", "p(95)": "p95_ms", "p(99)": "p99_ms",
    "max": "max_ms",
}  # fmt: skip


def recognizes(document: Json) -> bool:
    """Return whether the document is in one of k6's three summary formats."""
    summary = as_mapping(document)
    results = as_mapping(summary.get("results"))
    return {"metrics", "root_group"} <= summary.keys() or (
        {"config", "metadata"} <= summary.keys() and "metrics" in results
    )


def read(document: Json) -> LoadTestResult:
    """Parse the summary. `setup_data` can contain tokens, so the file is not stored."""
    summary = as_mapping(document)
    if "results" in summary:
        entries = iter_objects(as_mapping(summary["results"]).get("metrics"))
        metrics: Facts = {get_text(metric, "name"): metric for metric in entries}
        seconds = to_float(as_mapping(summary.get("config")).get("duration"))
    else:
        metrics = as_mapping(summary.get("metrics"))
        milliseconds = to_float(as_mapping(summary.get("state")).get("testRunDurationMs"))
        seconds = milliseconds / 1000 if milliseconds else None
    values = {name: _get_metric_values(as_mapping(metric)) for name, metric in metrics.items()}
    times, requests = values.get("http_req_duration", {}), values.get("http_reqs", {})
    total = int(to_float(requests.get("count")) or 0)
    return LoadTestResult(
        "k6",
        RequestStats(
            total,
            _count_failed_requests(values.get("http_req_failed", {}), total),
            {
                fact: value
                for field, fact in _LATENCY_FIELDS.items()
                if (value := to_float(times.get(field)))
            },
            to_float(requests.get("rate")),
        ),
        seconds=seconds,
        checks=_count_checks(values.get("checks", {})),
        thresholds=_count_thresholds(metrics),
        holds_secrets=True,
    )


def _get_metric_values(metric: Facts) -> Facts:
    return as_mapping(metric.get("values")) or metric


def _count_failed_requests(rate: Facts, total: int) -> int | None:
    """Return the number of failed requests. In `http_req_failed`, `passes` counts the failures."""
    count = to_float(rate.get("passes")) if "passes" in rate else to_float(rate.get("matches"))
    if count is not None:
        return int(count)
    share = to_float(rate.get("rate", rate.get("value")))
    return None if share is None else ceil(round(share * total, 6))


def _count_checks(rate: Facts) -> tuple[int, int] | None:
    if "matches" in rate:
        passed, total = to_float(rate["matches"]) or 0, to_float(rate.get("total")) or 0
        return int(passed), int(total - passed)
    if "passes" in rate:
        return int(to_float(rate["passes"]) or 0), int(to_float(rate.get("fails")) or 0)
    return None


def _count_thresholds(metrics: Facts) -> tuple[int, int] | None:
    results = [
        passed
        for metric in metrics.values()
        for passed in _iter_threshold_results(as_mapping(metric))
    ]
    return (sum(results), len(results) - sum(results)) if results else None


def _iter_threshold_results(metric: Facts) -> Iterator[bool]:
    for threshold in as_mapping(metric.get("thresholds")).values():
        if isinstance(threshold, bool):
            yield not threshold
        else:
            yield as_mapping(threshold).get("ok") is True
