"""Helpers for the entries of ``ModelVersion.metrics``."""

from collections.abc import Iterable
from typing import Any

type Metric = dict[str, Any]


def get_series(metric: Metric) -> tuple[str, str, str]:
    """Return the metric's name and dataset. The digest counts, because MLflow's default name is "dataset"."""
    return metric["key"], metric.get("dataset", ""), metric.get("dataset_digest", "")


def get_candidates(metric: Metric) -> list[Metric]:
    """Return an entry for each value that must pass."""
    if not metric.get("is_ambiguous"):
        return [metric]
    values = (metric["value"], *metric.get("earlier", ()))
    return [{**metric, "value": value, "earlier": []} for value in values]


def with_earlier_values(metric: Metric, replaced: Iterable[Metric]) -> Metric:
    """Return the entry with the lowest and the highest of the other results for its metric and dataset."""
    rows = (metric, *replaced)
    values = {value for row in rows for value in (row["value"], *row.get("earlier", ()))}
    values -= {None, metric["value"]}
    return {**metric, "earlier": sorted({min(values), max(values)})} if values else metric
