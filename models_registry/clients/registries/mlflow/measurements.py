"""Read the metrics and parameters of one model from its logged model and its run."""

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from typing import Final, Protocol

from models_registry.clients.base import RemoteMeasurements, RemoteRun
from models_registry.clients.metrics import Metric
from models_registry.clients.registries.mlflow.attribution import (
    LoggedModel,
    select_latest_values,
    select_own_values,
)

ZERO_OR_NAN: Final = "0 or NaN"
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
    others = _fetch_other_models(server, run, model)
    own = select_latest_values(select_own_values(model, others)) if model else []
    own_keys = {metric["key"] for metric in own}
    # In a run that logged several models, a value without a model could belong to any of them.
    is_shared = any(other.run_id == run.run_id for other in others)
    theirs = {row["key"] for other in others for row in other.metrics if row["run"] == run.run_id}
    unlinked = [{**row, "run": run.run_id} for row in run.metrics if row["key"] not in own_keys]
    ignored = {row["key"] for row in unlinked if is_shared or row["key"] in theirs}
    metrics = [*_check_zeros(server, own), *(row for row in unlinked if row["key"] not in ignored)]
    return RemoteMeasurements(
        metrics=[
            {name: value for name, value in row.items() if (name, value) != ("run", run_id)}
            for row in metrics
        ],
        parameters=run.parameters | (model.parameters if model else {}),
        remarks=list(_build_remarks(ignored, () if is_shared else _find_first_steps(own, run))),
    )


def _fetch_other_models(
    server: TrackingServer, run: RemoteRun, model: LoggedModel | None
) -> list[LoggedModel]:
    """Return the other models that the run logged or evaluated. MLflow 2 has no such endpoints."""
    if not run.metrics or not (model or run.model_ids):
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


def _find_first_steps(own: Sequence[Metric], run: RemoteRun) -> set[str]:
    """Return the metrics for which the model has only step 0 of a longer training run."""
    later = {row["key"] for row in run.metrics if row["step"] > 0}
    return later & {
        row["key"]
        for row in own
        if (row["run"], row["step"], row.get("dataset")) == (run.run_id, 0, None)
    }


def _build_remarks(ignored: Collection[str], first_steps: Collection[str]) -> Iterator[str]:
    if ignored:
        yield (
            f"The run also has {_list_names(ignored)}, but not for this model. In a run with several "
            "models, log each metric with model_id."
        )
    if first_steps:
        yield (
            f"MLflow links only step 0 of {_list_names(first_steps)} to this model, although the run has "
            "later steps. Pass step to log_model, or evaluate the logged model."
        )


def _list_names(names: Collection[str]) -> str:
    more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    return ", ".join(sorted(names)[:_MAX_NAMED]) + more
