"""Reader for k6: `--summary-export`, `handleSummary()` and the machine-readable summary of k6 2.

In the first format, a threshold that is `true` failed. In the second, `ok: true` means it passed.
Sources: `grafana/k6` internal/js/summary.go, internal/lib/summary/machinereadable.
"""

from collections.abc import Iterator
from math import ceil
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.load_tools.port import Load, Numbers
from releases.parsers.port import Facts
from releases.parsers.values import number, objects, text

_TIMES: Final = {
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


def read(document: Json) -> Load:
    """Parse the summary. `setup_data` can contain tokens, so the file is not stored."""
    summary = as_mapping(document)
    if "results" in summary:
        entries = objects(as_mapping(summary["results"]).get("metrics"))
        metrics: Facts = {text(metric, "name"): metric for metric in entries}
        seconds = number(as_mapping(summary.get("config")).get("duration"))
    else:
        metrics = as_mapping(summary.get("metrics"))
        milliseconds = number(as_mapping(summary.get("state")).get("testRunDurationMs"))
        seconds = milliseconds / 1000 if milliseconds else None
    values = {name: _values(as_mapping(metric)) for name, metric in metrics.items()}
    times, requests = values.get("http_req_duration", {}), values.get("http_reqs", {})
    total = int(number(requests.get("count")) or 0)
    return Load(
        "k6",
        Numbers(
            total,
            _failed(values.get("http_req_failed", {}), total),
            {fact: value for field, fact in _TIMES.items() if (value := number(times.get(field)))},
            number(requests.get("rate")),
        ),
        seconds=seconds,
        checks=_checks(values.get("checks", {})),
        thresholds=_thresholds(metrics),
        holds_secrets=True,
    )


def _values(metric: Facts) -> Facts:
    return as_mapping(metric.get("values")) or metric


def _failed(rate: Facts, total: int) -> int | None:
    """Return the number of failed requests. In `http_req_failed`, `passes` counts the failures."""
    count = number(rate.get("passes")) if "passes" in rate else number(rate.get("matches"))
    if count is not None:
        return int(count)
    share = number(rate.get("rate", rate.get("value")))
    return None if share is None else ceil(round(share * total, 6))


def _checks(rate: Facts) -> tuple[int, int] | None:
    if "matches" in rate:
        passed, total = number(rate["matches"]) or 0, number(rate.get("total")) or 0
        return int(passed), int(total - passed)
    if "passes" in rate:
        return int(number(rate["passes"]) or 0), int(number(rate.get("fails")) or 0)
    return None


def _thresholds(metrics: Facts) -> tuple[int, int] | None:
    results = [passed for metric in metrics.values() for passed in _held(as_mapping(metric))]
    return (sum(results), len(results) - sum(results)) if results else None


def _held(metric: Facts) -> Iterator[bool]:
    for threshold in as_mapping(metric.get("thresholds")).values():
        if isinstance(threshold, bool):
            yield not threshold
        else:
            yield as_mapping(threshold).get("ok") is True
