"""Build the snapshot of a model version and its run that is stored at import."""

import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import orjson

from catalog.artifacts.identity import LOGGED_MODEL_PATH
from models_registry.clients.base import (
    MeasurementSource,
    ModelRegistry,
    RemoteMeasurements,
    RemoteRun,
    RemoteVersion,
    VersionMeasurementSource,
)
from models_registry.clients.metrics import get_series
from models_registry.models import ModelVersion, RegisteredModel
from models_registry.models.registry_kind import DEFAULT_KIND
from models_registry.sync.status_tags import without_foreign_tags

_MODEL_ID: Final = r"m-[A-Za-z0-9_-]{1,98}"
_LOGGED_MODEL_SOURCE: Final = re.compile(rf"models:/({_MODEL_ID})")
_LEGACY_NO_RUN: Final = (
    "This version was registered without a run, so parameters, metrics and datasets "
    "are unavailable."
)
"""Up to 0.6.0, this was also stored for a logged model, which has its own metrics."""
MAX_ENTRIES: Final = 2000
"""Limit on a version's parameters, tags or metrics. The rest are dropped with a warning."""
MAX_VALUE_LENGTH: Final = 5000
# Large tags that are not needed: the history of logged models and the working copy diff.
_EXCLUDED_TAGS: Final = frozenset({"mlflow.log-model.history", "mlflow.source.git.diff"})
_GIT_TAG_PREFIX: Final = "mlflow.source.git."
_NO_USER: Final = "unknown"
"""What MLflow's client sends as the run's user if it has none."""
_TRUE: Final = frozenset({"true", "1", "yes"})
_FALSE: Final = frozenset({"false", "0", "no"})
_DIGEST_FIELDS: Final = (
    "number", "source", "mlflow_model_id", "run_id", "run_name", "run_link", "experiment_id",
    "run_status", "run_tags", "parameters", "metrics", "datasets", "git_commit", "git_branch",
    "git_repository", "git_dirty", "trained_by", "registered_by",
)  # fmt: skip
"""The fields that the snapshot digest covers. Excludes live fields and files."""


def build_model_version(
    model: RegisteredModel, remote: RemoteVersion, run: RemoteRun | None
) -> ModelVersion:
    """Return an unsaved version with the full snapshot except for its files."""
    row = ModelVersion(model=model, number=remote.number)
    update_live_fields(row, remote)
    row.registered_at = remote.created_at
    row.source, row.run_id, row.run_link = remote.source, remote.run_id[:100], remote.run_link
    row.mlflow_model_id = (remote.model_id or find_logged_model_id(remote.source))[:100]
    row.registered_by, row.trained_by = remote.registered_by[:254], remote.trained_by[:254]
    row.license, row.card = remote.license[:MAX_VALUE_LENGTH], remote.card
    snapshot_run(row, run)
    return row


def update_live_fields(row: ModelVersion, remote: RemoteVersion) -> None:
    """Copy the current values from the registry to the live fields."""
    row.status, row.stage = remote.status[:40], remote.stage[:40]
    row.description = remote.description
    row.tags = _truncate_mapping(without_foreign_tags(row, remote.tags), "tags", [])
    row.fingerprint = remote.fingerprint


def snapshot_run(row: ModelVersion, run: RemoteRun | None) -> None:
    """Copy the run data to a version that is unsaved or not yet fully imported."""
    remarks: list[str] = []
    registry = row.model.registry
    if run is not None:
        _copy_run_fields(row, run, remarks)
    elif row.run_id or not row.mlflow_model_id:
        remarks.append(_describe_missing_run(row.run_id, registry.product.label))
    if not row.registered_by and registry.kind == DEFAULT_KIND:
        remarks.append(
            "MLflow does not record who registered a version. The run's user, as the client reported "
            "it, is treated as an author."
        )
    row.remarks = remarks
    row.snapshot_digest = compute_snapshot_digest(row)


def find_logged_model_id(uri: str, mlmodel: Mapping[str, Any] | None = None) -> str:
    """Return the ID of the MLflow 3 logged model at a source or download URI, or else in its MLmodel file.

    The server returns no ID for a version. A copy has the download URI of its original.
    """
    match = _LOGGED_MODEL_SOURCE.fullmatch(uri) or LOGGED_MODEL_PATH.search(uri)
    model_id = match[1] if match else (mlmodel or {}).get("model_id")
    return model_id if isinstance(model_id, str) and re.fullmatch(_MODEL_ID, model_id) else ""


def fetch_measurements(client: ModelRegistry, row: ModelVersion) -> RemoteMeasurements | None:
    """Return the version's own metrics and parameters, or None if the registry has only the run's.

    Raises:
        AccessDenied: The account could read the run earlier, and may not any more.
    """
    if not isinstance(client, MeasurementSource):
        return None
    found = client.measurements(row.run_id, row.mlflow_model_id)
    if found is not None or not isinstance(client, VersionMeasurementSource):
        return found
    return _fetch_without_run(client, row)


def _fetch_without_run(
    client: VersionMeasurementSource, row: ModelVersion
) -> RemoteMeasurements | None:
    """Values that were checked against the run are kept, and only later ones are added."""
    found = None
    if row.mlflow_model_id:
        found = client.version_measurements(row.model.name, row.number, row.mlflow_model_id)
    if not row.run_status:
        return found
    last_at = max((metric["at"] for metric in row.metrics), default=0)
    later = [metric for metric in found.metrics if metric["at"] > last_at] if found else []
    if not later:  # a later value is stored first, because it may fail an open request
        client.require_run_access(row.run_id)
    if found is None:
        return None
    return replace(found, metrics=[*row.metrics, *later])


def apply_measurements(row: ModelVersion, found: RemoteMeasurements) -> None:
    """Replace the version's metrics, and add the parameters."""
    remarks = list(found.remarks)
    metrics = sorted(found.metrics, key=get_series)
    row.metrics = _truncate_list(metrics, "metrics", remarks)
    row.set_message("metric_remarks", remarks)
    if len(metrics) > MAX_ENTRIES:  # a metric must not pass on only some of its datasets
        row.metrics = [
            entry for entry in row.metrics if entry["key"] != metrics[MAX_ENTRIES]["key"]
        ]
    row.parameters = _truncate_mapping(row.parameters | found.parameters, "parameters", [])
    if row.mlflow_model_id:
        row.remarks = [remark for remark in row.remarks if remark != _LEGACY_NO_RUN]


def compute_snapshot_digest(row: ModelVersion) -> str:
    """Return the digest of the snapshot: SHA-256 of its JSON with sorted keys."""
    fields = {name: getattr(row, name) for name in _DIGEST_FIELDS}
    optional = ("license", "card", "run_started_by")
    fields |= {name: value for name in optional if (value := getattr(row, name))}
    return f"sha256:{hashlib.sha256(orjson.dumps(fields, option=orjson.OPT_SORT_KEYS)).hexdigest()}"


def _copy_run_fields(row: ModelVersion, run: RemoteRun, remarks: list[str]) -> None:
    tags = run.tags
    row.run_name, row.experiment_id = run.name, run.experiment_id[:100]
    row.run_status, row.run_began_at, row.run_ended_at = run.status[:40], run.began_at, run.ended_at
    row.run_tags = _truncate_mapping(
        {key: value for key, value in tags.items() if key not in _EXCLUDED_TAGS},
        "run tags",
        remarks,
    )
    row.parameters = _truncate_mapping(run.parameters, "parameters", remarks)
    if not run.model_ids:  # otherwise `apply_measurements` supplies those of the right model
        row.metrics = _truncate_list(sorted(run.metrics, key=get_series), "metrics", remarks)
    row.datasets = _truncate_list(run.datasets, "datasets", remarks)
    row.git_commit = tags.get(f"{_GIT_TAG_PREFIX}commit", run.git_commit)[:64]
    row.git_branch = tags.get(f"{_GIT_TAG_PREFIX}branch", "")[:255]
    row.git_repository = tags.get(f"{_GIT_TAG_PREFIX}repoURL", "")[:500]
    row.git_dirty = _parse_bool(tags.get(f"{_GIT_TAG_PREFIX}dirty", ""))
    row.trained_by = run.user[:254]
    is_other_user = run.original_user not in {run.user, _NO_USER}
    row.run_started_by = run.original_user[:254] if is_other_user else ""


def _truncate_mapping(values: Mapping[str, str], label: str, remarks: list[str]) -> dict[str, str]:
    limited = dict(sorted(values.items())[:MAX_ENTRIES])
    if len(limited) < len(values):
        remarks.append(f"Only the first {MAX_ENTRIES} of {len(values)} {label} are kept.")
    long = [key for key, value in limited.items() if len(value) > MAX_VALUE_LENGTH]
    if long:
        remarks.append(
            f"{len(long)} of the {label} were truncated to {MAX_VALUE_LENGTH} characters."
        )
    return {key: value[:MAX_VALUE_LENGTH] for key, value in limited.items()}


def _truncate_list(
    rows: Sequence[dict[str, Any]], label: str, remarks: list[str]
) -> list[dict[str, Any]]:
    if len(rows) > MAX_ENTRIES:
        remarks.append(f"Only the first {MAX_ENTRIES} of {len(rows)} {label} are kept.")
    return list(rows[:MAX_ENTRIES])


def _describe_missing_run(run_id: str, product: str) -> str:
    if run_id:
        return (
            f"Run {run_id} was deleted in {product}, or the registry's account cannot read its "
            "experiment. The import therefore has no trainer, datasets or commit."
        )
    return "This version was registered without a run, so no run supplies parameters, metrics or datasets."


def _parse_bool(value: str) -> bool | None:
    word = value.strip().lower()
    return True if word in _TRUE else False if word in _FALSE else None
