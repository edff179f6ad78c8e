"""Read the metrics and parameters of one model from its logged model and its run."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from typing import Final, Protocol

from models_registry.clients.base import RemoteMeasurements, RemoteRun
from models_registry.clients.metrics import Metric, get_series
from models_registry.clients.registries.mlflow.attribution import (
    LoggedModel,
    is_ambiguous,
    merge_parameter_search,
    select_latest_values,
    select_values,
)

ZERO_OR_NAN: Final = "0 or NaN"
MAX_HISTORIES: Final = 100
"""Each costs a request."""
_MAX_NAMED: Final = 5


class TrackingServer(Protocol):
    """The calls that ``read_measurements`` needs. Missing and hidden objects give empty results."""

    def run(self, run_id: str) -> RemoteRun | None: ...
    def logged_model(self, model_id: str) -> LoggedModel | None: ...
    def logged_models_of(self, run: RemoteRun) -> list[LoggedModel]: ...
    def metric_history(self, run_id: str, key: str) -> list[Metric]: ...


def read_measurements(
    server: TrackingServer, run_id: str, model_id: str
) -> RemoteMeasurements | None:
    """Return the model's values, or None if their source cannot be read."""
    model = server.logged_model(model_id)
    run = server.run((model and model.run_id) or run_id)
    if model is None and (run is None or model_id in run.model_ids):
        return None
    run = run or RemoteRun("")
    model, others = merge_parameter_search(
        model, fetch_other_models(server, run, model) if run.metrics else []
    )
    own, unlinked = select_values(model, others, run)
    if len(run.datasets) > 1:  # the run has only the last value of a metric that was logged on each
        keys = [row["key"] for row in unlinked if row["step"] == 0][:MAX_HISTORIES]
        history = [row for key in keys for row in server.metric_history(run.run_id, key)]
        latest = {(row["key"], row["at"], row["value"]) for row in unlinked}
        unlinked += [
            {**row, "run": run.run_id}
            for row in history
            if (row["key"], row["at"], row["value"]) not in latest
        ]
    metrics = [*_check_zeros(server, select_latest_values(own)), *select_latest_values(unlinked)]
    results = defaultdict(list)
    for row in (*own, *unlinked):
        if "dataset" not in row and row["run"] == run.run_id:
            results[get_series(row), row["run"], row["step"]].append(row)
    for row in metrics:
        if is_ambiguous(results[get_series(row), row["run"], row["step"]], model, others, run):
            row["is_ambiguous"] = True
    return RemoteMeasurements(
        metrics=[
            {name: value for name, value in row.items() if (name, value) != ("run", run_id)}
            for row in metrics
        ],
        parameters=run.parameters | (model.parameters if model else {}),
        remarks=list(_build_remarks(metrics, run)),
    )


def fetch_other_models(
    server: TrackingServer, run: RemoteRun, model: LoggedModel | None
) -> list[LoggedModel]:
    """Return the other models that the run logged or evaluated. MLflow 2 has no such endpoints."""
    if not (model or run.model_ids):
        return []
    found: dict[str, LoggedModel | None] = {row.id: row for row in server.logged_models_of(run)}
    found |= {pk: server.logged_model(pk) for pk in run.model_ids if pk not in found}
    return [
        other or LoggedModel(pk, run.run_id, 0, {}, [])  # unreadable, so any value may be its own
        for pk, other in found.items()
        if model is None or pk != model.id
    ]


def _check_zeros(server: TrackingServer, metrics: Sequence[Metric]) -> Iterator[Metric]:
    """Look up each 0 in its run. MLflow 3.17 stored a logged model's NaN as 0, but not the run's."""

    @cache
    def get_latest(run_id: str) -> dict[str, list[Metric]]:
        run = server.run(run_id)
        return {row["key"]: [row] for row in (run.metrics if run else ())}

    for metric in metrics:
        if metric["value"] != 0:
            yield metric
            continue
        run_id, key = metric["run"], metric["key"]
        if _has_zero(get_latest(run_id).get(key, ()), metric) or _has_zero(
            server.metric_history(run_id, key), metric
        ):
            yield metric
        else:
            yield {**metric, "value": None, "said": ZERO_OR_NAN}


def _has_zero(rows: Sequence[Metric], metric: Metric) -> bool:
    point = (0, metric["step"], metric["at"])
    return any((row["value"], row["step"], row["at"]) == point for row in rows)


def _build_remarks(metrics: Sequence[Metric], run: RemoteRun) -> Iterator[str]:
    if ignored := {row["key"] for row in run.metrics} - {row["key"] for row in metrics}:
        yield (
            f"The run also has {_list_names(ignored)}, but not for this model. In a run with several "
            "models, log each metric with model_id."
        )
    if ambiguous := {row["key"] for row in metrics if row.get("is_ambiguous")}:
        yield (
            f"A run logged several values of {_list_names(ambiguous)}, and any could be this model's, so all "
            "must pass. To replace them, log the value with model_id in a new run."
        )


def _list_names(names: Collection[str]) -> str:
    more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    return ", ".join(sorted(names)[:_MAX_NAMED]) + more
