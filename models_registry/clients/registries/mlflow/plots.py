"""Find the plots of one model in the runs that trained or evaluated it.

Files belong to a run, not to a model, and ``mlflow.models.evaluate`` uses the same file names for every
model. It lists the models that it evaluated in the run's tag ``mlflow.datasets``.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final, Protocol

import orjson

from models_registry.clients.base import (
    PlotListing,
    RegistryRejected,
    RegistryServerError,
    RemoteFile,
    RemotePlot,
    RemoteRun,
)
from models_registry.clients.metrics import Metric
from models_registry.clients.registries.mlflow.attribution import (
    LoggedModel,
    merge_parameter_search,
)
from models_registry.clients.registries.mlflow.files import MAX_RUN_FOLDERS
from models_registry.clients.registries.mlflow.measurements import (
    TrackingServer,
    fetch_other_models,
)
from models_registry.clients.registries.mlflow.parsing import is_safe_id, parse_epoch_millis
from models_registry.clients.values import get_object_list, to_text

MAX_RUNS: Final = 10
_IMAGE_NAME: Final = re.compile(r".{1,500}\.(png|jpe?g|gif|webp|bmp|tiff?|svg)", re.IGNORECASE)
_EVALUATION_PLOT: Final = re.compile(
    r"(?P<prefix>[^/]*?)(confusion_matrix|(roc|precision_recall|lift|calibration)_curve_plot|shap_\w+_plot)\.png"
)
_SERIES_IMAGE: Final = re.compile(
    r"images/(?P<key>[^/]+)[+%]step[+%](?P<step>-?\d{1,19})[+%]timestamp[+%](?P<time>\d{1,19})"
    r"[+%][\w-]+(?P<thumbnail>[+%]compressed)?\.\w+"
)
"""The files of ``log_image`` with a key (mlflow/tracking/client.py). Older clients separate with %."""


class EvaluationServer(TrackingServer, Protocol):
    def evaluation_runs(self, model_id: str) -> list[RemoteRun]: ...
    def run_files(self, run_id: str) -> tuple[list[RemoteFile], bool]: ...


def list_plots(
    server: EvaluationServer, run_id: str, model_id: str, *, is_run_shared: bool
) -> PlotListing:
    model, listing = server.logged_model(model_id), PlotListing()
    run_id = (model and model.run_id) or run_id
    values = _find_values_by_run(server, model)
    run_ids = list(filter(None, dict.fromkeys([*values, run_id])))
    if len(run_ids) > MAX_RUNS:
        listing.remarks.append(f"Only the newest {MAX_RUNS} runs were searched for plots.")
    for pk in run_ids[:MAX_RUNS]:
        if (run := server.run(pk)) is None:
            listing.remarks.append(f"Cannot read run {pk[:8]}, so its plots are unknown.")
            continue
        plots = _list_images(server, run, values[pk], listing.remarks)
        if plots and (
            (is_run_shared and pk == run_id) or _is_shared(server, run, model, values[pk])
        ):
            is_only_evaluated = model and _read_tag(run, "mlflow.datasets", "model") == {model.id}
            own = [
                row for row in plots if is_only_evaluated and _find_evaluation(row.file, values[pk])
            ]
            if own != plots:
                listing.remarks.append(
                    f"Skipped plots of run {pk[:8]} that may show another model. Evaluate each model "
                    "in its own run."
                )
            plots = own
        listing.plots += plots
    return listing


def _find_values_by_run(
    server: EvaluationServer, model: LoggedModel | None
) -> dict[str, list[Metric]]:
    """Return the model's values, newest first. MLflow links none to an evaluation of models:/NAME/1."""
    rows = list(model.metrics) if model else []
    linked = {row["run"] for row in rows}
    for run in server.evaluation_runs(model.id) if model and is_safe_id(model.id) else ():
        if run.run_id not in linked:
            data = run.datasets[0] if len(run.datasets) == 1 else {"name": "", "digest": ""}
            about = {"dataset": data["name"], "dataset_digest": data.get("said", data["digest"])}
            rows += [{**row, **about, "run": run.run_id} for row in run.metrics]
    values = defaultdict(list)
    for row in sorted(rows, key=lambda row: -row["at"]):
        values[row["run"]].append(row)
    return values


def _list_images(
    server: EvaluationServer, run: RemoteRun, values: Sequence[Metric], remarks: list[str]
) -> list[RemotePlot]:
    try:
        files, is_complete = server.run_files(run.run_id)
    except (RegistryRejected, RegistryServerError) as error:
        remarks.append(f"Cannot list the plots of run {run.run_id[:8]}. {error.sentence}")
        return []
    if not is_complete:
        remarks.append(
            f"Only {MAX_RUN_FOLDERS} folders of run {run.run_id[:8]} were searched for plots."
        )
    at = parse_epoch_millis(values[0]["at"]) if values else run.began_at
    images = _name_images([file for file in files if _IMAGE_NAME.fullmatch(file.path)])
    return [
        RemotePlot(
            run.experiment_id,
            run.run_id,
            name,
            file.size,
            _get_dataset(file.path, values),
            at,
            file.path,
        )
        for name, file in images.items()
    ]


def _name_images(files: Sequence[RemoteFile]) -> dict[str, RemoteFile]:
    """Name files by their path, and the last step of each series by its key. Thumbnails are left out."""
    matches = {file: _SERIES_IMAGE.fullmatch(file.path) for file in files}
    plain = {file.path: file for file, match in matches.items() if match is None}
    series = sorted(
        (int(match["step"]), int(match["time"]), file.path, match["key"], file)
        for file, match in matches.items()
        if match and not match["thumbnail"]
    )
    last = {f"{re.sub('[~#]', '/', key)}.png": file for *_, key, file in series}
    return plain | {
        f"images/{name}" if name in plain else name: file for name, file in last.items()
    }


def _is_shared(
    server: TrackingServer, run: RemoteRun, model: LoggedModel | None, values: Sequence[Metric]
) -> bool:
    """Return whether the run also logged, loaded or measured another model."""
    _, others = merge_parameter_search(model, fetch_other_models(server, run, model))
    evaluated = _read_tag(run, "mlflow.datasets", "model")
    counts = (
        len(others) + bool(model),
        len(evaluated),
        len(_read_tag(run, "mlflow.log-model.history", "artifact_path")),  # MLflow 2
    )
    if max(counts) > 1:
        return True
    if model is None:  # it may be an export of the run's model, but not of one that the run loaded
        return any(other.run_id != run.run_id for other in others)
    if evaluated - {"", model.id, *run.model_ids}:
        return True
    if not values or model.id in {*run.model_ids, *evaluated}:
        return False
    # The low-level client does not record which models a run measures.
    key = values[0]["key"]
    return len(server.metric_history(run.run_id, key)) > [row["key"] for row in values].count(key)


def _read_tag(run: RemoteRun, tag: str, field: str) -> set[str]:
    """Return the values of one field in a tag that has a JSON list."""
    try:
        document = {tag: orjson.loads(run.tags.get(tag, "[]"))}
    except orjson.JSONDecodeError:
        return set()
    return {to_text(row.get(field)) for row in get_object_list(document, tag)}


def _find_evaluation(path: str, values: Sequence[Metric]) -> Metric | None:
    """Return a value from the last call of ``evaluate`` that wrote the file, if any did."""
    match = _EVALUATION_PLOT.fullmatch(path)
    key = match and f"{match['prefix']}example_count"
    return next((row for row in values if row["key"] == key), None)


def _get_dataset(path: str, values: Sequence[Metric]) -> str:
    value = _find_evaluation(path, values) or {}
    name, digest = value.get("dataset", ""), value.get("dataset_digest", "")
    return f"{name} ({digest[:8]})" if digest else str(name)
