"""One score for each of a model's versions, on the same dataset wherever they share one."""

from collections import Counter
from collections.abc import Mapping, Sequence

from models_registry.display.metric_names import is_training_metric
from releases.gates.checks import MetricThreshold
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.comparison import compare_versions
from releases.model_review.comparison.version_data import ModelVersionData
from releases.policy.document import Policy


def find_first_metric(data: ModelVersionData, policy: Policy | None) -> MetricThreshold | None:
    """Return the first metric of the first comparison gate for this model."""
    artifact = data.version.artifact
    for gate in policy.gates if policy else ():
        applies = gate.applies_to.covers(artifact.name, artifact.kind, *artifact.registry_names)
        if gate.compare and not gate.evidence and applies:
            return gate.compare.metrics[0]
    return None


def select_scores(
    versions: Sequence[ModelVersionData], policy: Policy | None
) -> dict[int, MetricMeasurement]:
    """Return the scores to list, by artifact version ID. Without the gate's metric, it is the usual one."""
    return _prefer_shared_dataset(
        {data.version.pk: _list_scores(data, policy) for data in versions}
    )


def sort_by_score(
    versions: Sequence[ModelVersionData], metric: MetricThreshold | None
) -> list[tuple[ModelVersionData, MetricMeasurement | None]]:
    """Return the best first, each with its comparable score. The others keep their order after them."""
    scores = _select_comparable(versions, metric) if metric else {}
    sign = -1 if metric and metric.greater_is_better else 1
    pairs = [(data, scores.get(data.version.pk)) for data in versions]
    return sorted(pairs, key=lambda pair: (0, sign * (pair[1].value or 0)) if pair[1] else (1, 0))


def _select_comparable(
    versions: Sequence[ModelVersionData], metric: MetricThreshold
) -> dict[int, MetricMeasurement]:
    """A score on training data rewards overfitting, so it counts only if the gate asks for it."""
    allows_training = is_training_metric(metric.metric)
    values = {
        data.version.pk: [
            row
            for row in _find_values(data, metric)
            if row.value is not None and (row.is_held_out or allows_training)
        ]
        for data in versions
    }
    scores = _prefer_shared_dataset(values)
    for dataset, count in Counter(row.dataset for row in scores.values()).most_common(1):
        if count > 1 or len(scores) == 1:
            return {pk: row for pk, row in scores.items() if row.dataset == dataset}
    return {}


def _find_values(data: ModelVersionData, metric: MetricThreshold) -> Sequence[MetricMeasurement]:
    overall = data.measures.find((metric.metric, ""), metric.dataset)
    return data.measures.find((metric.metric, metric.slice), metric.dataset) or overall


def _list_scores(data: ModelVersionData, policy: Policy | None) -> Sequence[MetricMeasurement]:
    metric = find_first_metric(data, policy)
    if metric and (values := _find_values(data, metric)):
        return values
    rows = [row.challenger for row in compare_versions(data, None, None, policy).scores]
    scores = [row for row in rows if row]
    return [row for row in scores if row.metric == scores[0].metric]


def _prefer_shared_dataset(
    values: Mapping[int, Sequence[MetricMeasurement]],
) -> dict[int, MetricMeasurement]:
    usage = Counter(name for rows in values.values() for name in {row.dataset for row in rows})
    return {
        pk: min(rows, key=lambda row: (not row.is_held_out, -usage[row.dataset], row.dataset))
        for pk, rows in values.items()
        if rows
    }
