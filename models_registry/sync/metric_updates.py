"""Request and store a new reading of a version's metrics. Call from inside an action."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteMeasurements
from models_registry.clients.metrics import Metric, get_series, with_earlier_values
from models_registry.models import EarlierMetrics, ModelVersion
from models_registry.models.problems import VersionProblem
from models_registry.models.version import ModelVersionQuerySet
from models_registry.sync.queue import enqueue_metric_refresh
from models_registry.sync.snapshot import apply_measurements, compute_snapshot_digest

NEWEST_VERSIONS: Final = 25
"""How many of the newest versions are read again although no request is open."""
_MAX_DESCRIBED: Final = 20
_UNCORRECTED: Final = (
    "These values were imported before 0.5.0 and may belong to another model of the run."
)
SOURCE_GONE: Final = (
    "The run or the logged model was deleted, or the registry's account cannot read it."
)


def schedule_metric_refresh(versions: ModelVersionQuerySet) -> None:
    """Mark the versions and enqueue the job. Skips locked rows, which the sweep picks up if they matter."""
    rows = versions.with_scores().select_for_update(of=("self",), no_key=True, skip_locked=True)
    registries = dict(rows.values_list("pk", "model__registry"))
    ModelVersion.objects.filter(pk__in=registries).update(metrics_due_at=timezone.now())
    for registry_id in set(registries.values()):
        enqueue_metric_refresh(registry_id)


def store_measurements(
    row: ModelVersion, found: RemoteMeasurements | None, *, at: datetime, by: User
) -> bool:
    """Update the locked row, which the caller saves, and return whether a value changed."""
    is_correction = row.metrics_read_at is None or row.has_problem(
        VersionProblem.UNCORRECTED_METRICS
    )
    row.metrics_read_at = at
    if found is None:
        remarks = {VersionProblem.SOURCE_GONE: SOURCE_GONE}
        if is_correction:
            remarks[VersionProblem.UNCORRECTED_METRICS] = _UNCORRECTED
        row.set_message("metric_remarks", list(remarks.values()), *remarks)
        return False
    earlier = EarlierMetrics(
        version=row, metrics=row.metrics, parameters=row.parameters, is_corrected=is_correction
    )
    # What 0.4.0 imported from an MLflow 3 run may be another model's, so it is not carried over.
    is_suspect = is_correction and bool(row.mlflow_model_id or found.remarks)
    metrics = _merge(() if is_suspect else row.metrics, found.metrics)
    apply_measurements(row, RemoteMeasurements(metrics, found.parameters, found.remarks))
    if (row.metrics, row.parameters) == (
        sorted(earlier.metrics, key=get_series),
        earlier.parameters,
    ):
        return False
    earlier.save()
    record(
        ModelEvent.METRICS_CORRECTED if is_correction else ModelEvent.METRICS_UPDATED,
        subject=row,
        by=by,
        what=describe_changes(earlier.metrics, row.metrics),
        earlier_metrics=earlier.pk,
        snapshot=compute_snapshot_digest(row),
    )
    return True


def describe_changes(before: Sequence[Metric], after: Sequence[Metric]) -> str:
    """Describe the values that differ, such as ``auc on holdout from 0.7 to 0.8``."""
    old, new = (
        {get_series(row): row.get("said") or f"{row['value']:.8g}" for row in reversed(rows)}
        for rows in (before, after)
    )
    changes = []
    for series in sorted(old | new):
        name = " on ".join(filter(None, series[:2]))
        if series not in new:
            changes.append(f"{name} removed (was {old[series]})")
        elif series not in old:
            changes.append(f"{name} added ({new[series]})")
        elif old[series] != new[series]:
            changes.append(f"{name} from {old[series]} to {new[series]}")
    if len(changes) > _MAX_DESCRIBED:
        changes[_MAX_DESCRIBED:] = [f"and {len(changes) - _MAX_DESCRIBED} more"]
    return ", ".join(changes) or "no metric has a different value"


def _merge(stored: Sequence[Metric], found: Sequence[Metric]) -> list[Metric]:
    """Keep what the registry no longer has, so that deleting a run does not remove a failed evaluation."""
    keys = {row["key"] for row in found}
    old = {get_series(row): row for row in stored}
    merged = {
        series: row for series, row in old.items() if "dataset" in row or row["key"] not in keys
    }
    for row in found:
        previous = old.get(get_series(row), row)
        is_newer_run_gone = previous["at"] > row["at"] and previous.get("run") != row.get("run")
        current = row if row.get("is_ambiguous") else with_earlier_values(row, [previous])
        merged[get_series(row)] = previous if is_newer_run_gone else current
    return list(merged.values())
