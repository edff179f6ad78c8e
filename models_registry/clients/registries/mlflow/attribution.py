"""Decide which of a run's values belong to a logged model.

A run's own metrics name neither a model nor a dataset. MLflow 3.19 also links them automatically:

* ``log_model`` copies every value that the run has at its step to the new model, including those of
  other models, without their dataset (``log_model_metrics_for_step`` in mlflow/models/model.py).
* Without ``model_id``, ``log_metrics`` logs to every model of that step, and ``log_metric`` to the first
  (``_get_model_ids_for_new_metric_if_exist`` in mlflow/tracking/fluent.py). The client of 3.12
  links them to no model.
* TensorFlow autologging creates the model before the training, and calls ``log_model`` after it
  (``_initialize_logged_model`` in mlflow/tensorflow/__init__.py). The model gets the first epoch's values.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, Final

from models_registry.clients.base import RemoteRun
from models_registry.clients.metrics import Metric, get_series, with_earlier_values
from models_registry.clients.registries.mlflow.parsing import parse_key_values, parse_metric
from models_registry.clients.values import get_object, get_object_list, to_int, to_text

_MAX_CLOCK_TOLERANCE_MS: Final = 5000


@dataclass(frozen=True)
class LoggedModel:
    """An MLflow 3 logged model, with every value that any run logged for it."""

    id: str
    run_id: str
    logged_at: int
    """Halfway through ``log_model``, because a value's time comes from the client's clock."""
    parameters: dict[str, str]
    metrics: list[Metric]
    name: str = ""
    created_at: int = 0
    finished_at: int = 0

    def may_be_copy(self, metric: Metric) -> bool:
        """Return whether ``log_model`` may have copied the value from the run."""
        is_older = metric["run"] == self.run_id and metric["at"] < self.logged_at
        return is_older and "dataset" not in metric

    def was_pending_at(self, metric: Metric) -> bool:
        """Return whether its run logged the value between the model's creation and completion."""
        is_between = self.created_at < metric["at"] < self.finished_at
        return bool(is_between and metric["run"] == self.run_id and "dataset" not in metric)


def parse_logged_model(row: Mapping[str, Any]) -> LoggedModel:
    info, data = get_object(row, "info"), get_object(row, "data")
    created = to_int(info.get("creation_timestamp_ms")) or 0
    finished = to_int(info.get("last_updated_timestamp_ms")) or created
    return LoggedModel(
        id=to_text(info.get("model_id")),
        run_id=to_text(info.get("source_run_id")),
        logged_at=created + min((finished - created) // 2, _MAX_CLOCK_TOLERANCE_MS),
        created_at=created,
        finished_at=finished,
        name=to_text(info.get("name")),
        parameters=parse_key_values(data, "params"),
        metrics=[
            parse_metric(metric) | {"run": to_text(metric.get("run_id"))}
            for metric in get_object_list(data, "metrics")
        ],
    )


def merge_parameter_search(
    model: LoggedModel | None, others: Sequence[LoggedModel]
) -> tuple[LoggedModel | None, Sequence[LoggedModel]]:
    """Treat a parameter search and its best estimator as one model, and return it and the other models.

    scikit-learn autologging logs the search as ``model``, directly followed by ``best_estimator``. The
    search predicts with that estimator, but gets all the test scores.
    """
    if model is None:
        return model, others
    siblings = [row for row in (model, *others) if row.run_id == model.run_id]
    for search, best in pairwise(sorted(siblings, key=lambda row: row.logged_at)):
        is_search = any(row["key"] == "best_cv_score" for row in search.metrics)
        names = search.name, best.name
        if is_search and names == ("model", "best_estimator") and model in (search, best):
            rest = [row for row in others if row not in (search, best)]
            own = set(map(get_series, model.metrics))
            scores = [row for row in select_own_values(search, rest) if get_series(row) not in own]
            return replace(model, metrics=[*model.metrics, *scores]), rest
    return model, others


def select_own_values(model: LoggedModel, others: Sequence[LoggedModel]) -> list[Metric]:
    """Return the model's values, without those that were measured for the run's other models."""
    theirs = {
        _identify(metric): metric
        for other in others
        for metric in other.metrics
        if not other.may_be_copy(metric)
    }

    def is_copy(metric: Metric) -> bool:
        lost_dataset = "dataset" in theirs.get(_identify(metric), {}) and "dataset" not in metric
        return lost_dataset or model.may_be_copy(metric)

    # If one copy is another model's value, an older copy must not take its place.
    foreign = {row["key"] for row in model.metrics if is_copy(row) and _identify(row) in theirs}
    values = [row for row in model.metrics if not (row["key"] in foreign and is_copy(row))]
    # A value that was logged to several models at once does not replace an older model's own.
    newer = {
        _identify(metric)
        for other in others
        if other.logged_at > model.logged_at
        for metric in other.metrics
        if not other.may_be_copy(metric)
    }
    measured = {get_series(row) for row in values if _identify(row) not in newer}
    return [row for row in values if _identify(row) not in newer or get_series(row) not in measured]


def select_latest_values(metrics: Iterable[Metric]) -> list[Metric]:
    """Return one value per metric and dataset, with the results that it replaced.

    A run's result is the value at its highest step, as in MLflow. Steps of different runs are unrelated,
    so the newest result wins.
    """
    by_series: dict[tuple[str, ...], list[Metric]] = defaultdict(list)
    for metric in sorted(metrics, key=lambda row: row["step"]):
        by_series[get_series(metric)].append(metric)
    latest = []
    for rows in by_series.values():
        last_steps = {row["run"]: row["step"] for row in rows}
        results = [row for row in rows if row["step"] == last_steps[row["run"]]]
        newest = max(results, key=lambda row: (row["at"], row["value"] or 0, row["run"]))
        # `evaluate` logs at step 0, even after a checkpoint's value at a higher step.
        later = [row for row in rows if row["step"] == 0 and row["at"] > newest["at"]]
        last = max(later, key=lambda row: row["at"], default=newest)
        if last["value"] == newest["value"]:
            latest.append(with_earlier_values(newest, results))
        else:
            latest.append(with_earlier_values(newest, [last]) | {"is_ambiguous": True})
    return latest


def select_values(
    model: LoggedModel | None, others: Sequence[LoggedModel], run: RemoteRun
) -> tuple[list[Metric], list[Metric]]:
    """Return the values that count from the logged model, and those that count from the run."""
    own = _select_linked_values(model, others, run) if model else []
    # A version without a logged model is often an export of the run's only one. With several, a value
    # without a model could belong to any of them.
    if sum(other.run_id == run.run_id for other in others) + bool(model) > 1:
        return own, []
    taken = {row["key"] for row in own} | _get_measured_keys(others, run)
    return own, [{**row, "run": run.run_id} for row in run.metrics if row["key"] not in taken]


def _select_linked_values(
    model: LoggedModel, others: Sequence[LoggedModel], run: RemoteRun
) -> list[Metric]:
    last = {row["key"]: {**row, "run": run.run_id} for row in run.metrics}
    siblings = [other for other in others if other.run_id == run.run_id]
    is_first = all(other.logged_at >= model.logged_at for other in siblings)
    linked = {_identify(row) for owner in (model, *others) for row in owner.metrics}
    own = []
    for row in select_own_values(model, others):
        end = last.get(row["key"], row)
        if _is_first_epoch(model, row, end, has_siblings=bool(siblings)):
            continue
        is_followed = end["step"] == row["step"] and _identify(end) not in linked
        if is_followed and model.may_be_copy(row):
            if not is_first:
                continue  # a value follows each model, so the copy is the previous model's
            if not others and end["value"] != row["value"]:
                own.append({**end, "is_ambiguous": True})
        # Without `step`, `log_model` copies the start of the training curve.
        is_start = model.may_be_copy(row) and row["step"] == 0 < end["step"]
        if not is_start or (is_first and end["at"] > model.logged_at):
            own.append(row)
    return own


def _is_first_epoch(model: LoggedModel, metric: Metric, end: Metric, *, has_siblings: bool) -> bool:
    """Return whether the value starts a training that ran after its model had been created.

    ``end`` is the run's value at its highest step. In a run with several models, it may be a later one's.
    """
    starts_curve = metric["step"] == 0 < end["step"] and metric["at"] <= end["at"]
    if not starts_curve or not model.was_pending_at(metric):
        return False
    return has_siblings or model.was_pending_at(end)


def is_ambiguous(
    results: Sequence[Metric],
    model: LoggedModel | None,
    others: Sequence[LoggedModel],
    run: RemoteRun,
) -> bool:
    """Return whether one step's values may be those of several datasets or models, instead of reruns."""
    if len({row["value"] for row in results}) <= 1:
        return False
    if len(results) <= len(run.datasets) and (
        model is None or all(map(model.may_be_copy, results))
    ):
        return True
    siblings = [
        other for other in others if other.run_id == run.run_id and other.id in run.model_ids
    ]
    is_first = model and siblings and all(other.logged_at > model.logged_at for other in siblings)
    return bool(is_first) and results[0]["key"] not in _get_measured_keys(siblings, run)


def _get_measured_keys(models: Sequence[LoggedModel], run: RemoteRun) -> set[str]:
    return {
        row["key"]
        for model in models
        for row in model.metrics
        if row["run"] == run.run_id and not model.may_be_copy(row)
    }


def _identify(metric: Metric) -> tuple[object, ...]:
    return metric["run"], metric["key"], metric["step"], metric["at"], metric["value"]
