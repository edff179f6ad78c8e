"""k6: `--summary-export`, `handleSummary()`, and the machine-readable summary of version 2.

Sources: `grafana/k6` internal/js/summary.go, internal/lib/summary/machinereadable. In the first form a
threshold that is `true` was crossed, in the second `ok: true` means that it held.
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


def recognises(document: Json) -> bool:
    """Return whether it is one of the three forms."""
    members = as_mapping(document)
    results = as_mapping(members.get("results"))
    return {"metrics", "root_group"} <= members.keys() or (
        {"config", "metadata"} <= members.keys() and "metrics" in results
    )


def read(document: Json) -> Load:
    """Return the numbers. `setup_data` may hold tokens, so such a file is not kept."""
    members = as_mapping(document)
    if "results" in members:
        listed = objects(as_mapping(members["results"]).get("metrics"))
        metrics: Facts = {text(each, "name"): each for each in listed}
        seconds = number(as_mapping(members.get("config")).get("duration"))
    else:
        metrics = as_mapping(members.get("metrics"))
        milliseconds = number(as_mapping(members.get("state")).get("testRunDurationMs"))
        seconds = milliseconds / 1000 if milliseconds else None
    values = {name: _values(as_mapping(each)) for name, each in metrics.items()}
    times, requests = values.get("http_req_duration", {}), values.get("http_reqs", {})
    total = int(number(requests.get("count")) or 0)
    return Load(
        "k6",
        Numbers(
            total,
            _failed(values.get("http_req_failed", {}), total),
            {
                ours: value
                for theirs, ours in _TIMES.items()
                if (value := number(times.get(theirs)))
            },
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
    """Return how many requests failed. `passes` counts those for which "it failed" is true."""
    counted = number(rate.get("passes")) if "passes" in rate else number(rate.get("matches"))
    if counted is not None:
        return int(counted)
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
    held = [each for metric in metrics.values() for each in _held(as_mapping(metric))]
    return (sum(held), len(held) - sum(held)) if held else None


def _held(metric: Facts) -> Iterator[bool]:
    for threshold in as_mapping(metric.get("thresholds")).values():
        if isinstance(threshold, bool):
            yield not threshold
        else:
            yield as_mapping(threshold).get("ok") is True
