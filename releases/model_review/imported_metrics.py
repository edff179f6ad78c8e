"""The metric names that forms offer."""

from collections.abc import Iterable
from typing import Final

from django.db.models import QuerySet

from catalog.forms.suggestions import MAX_SUGGESTIONS
from models_registry.display.metric_names import rank_metric
from models_registry.models import ModelVersion

MAX_VERSIONS: Final = 100


def list_metric_names(versions: QuerySet[ModelVersion]) -> list[str]:
    """Return the metrics of the newest of these versions, with the usual scores first and no slices."""
    rows = versions.order_by("-pk").values_list("metrics", flat=True)[:MAX_VERSIONS]
    names = {metric["key"] for metrics in rows for metric in metrics}
    return sort_metric_names(name for name in names if "=" not in name.partition("__")[2])


def sort_metric_names(names: Iterable[str]) -> list[str]:
    return sorted(set(names), key=lambda name: (rank_metric(name), name))[:MAX_SUGGESTIONS]
