"""Store the metrics that a worker read from a model registry, and apply them to requests and deployments."""

from datetime import datetime

from django.db import transaction
from django.db.models import Q

from catalog.models import get_system_user
from common.governance import Safeguard, governed
from deployments.findings.model_metrics import update_metric_findings
from models_registry.clients.base import AccessDenied, RegistryError, RemoteMeasurements
from models_registry.models import ModelVersion
from models_registry.models.problems import VersionProblem
from models_registry.models.version import ModelVersionQuerySet
from models_registry.sync.metric_updates import schedule_metric_refresh, store_measurements
from models_registry.sync.plots import schedule_plot_import
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import ReleaseItem
from releases.states import ChangeRequestState


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def mark_metrics_due(versions: ModelVersionQuerySet) -> None:
    """Queue a read of the versions' metrics."""
    schedule_metric_refresh(versions)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_model_metrics(
    version: ModelVersion,
    found: RemoteMeasurements | None,
    *,
    started_at: datetime,
    error: RegistryError | None = None,
) -> None:
    """Store one read, unless a later one is stored already. A failed read keeps the values."""
    rows = ModelVersion.objects.select_related("model__registry__project")
    row = rows.select_for_update(of=("self",), no_key=True).get(pk=version.pk)
    last_check = row.metrics_checked_at
    if last_check and last_check > started_at and last_check != version.metrics_checked_at:
        return
    has_new_status = _store_error(row, error)
    has_new_values = not error and row.metrics_read_at is None
    if not error:
        row.mlflow_model_id = version.mlflow_model_id
        has_new_values |= store_measurements(row, found, at=started_at, by=get_system_user())
        schedule_plot_import(row)
    row.metrics_checked_at = started_at
    if row.metrics_due_at == version.metrics_due_at:  # otherwise it was requested again meanwhile
        row.metrics_due_at = None
    row.save()
    # Requests for the model's other versions may compare with this one.
    items = ReleaseItem.objects.filter(artifact_version__artifact=row.model.artifact_id)
    affected = Q(release__in=items.values("release"))
    if last_check and not (has_new_values or has_new_status):
        affected &= Q(requested_at__gt=last_check) | Q(state=ChangeRequestState.CHECKING)
    mark_for_evaluation(affected)
    if has_new_values:
        update_metric_findings(row)


def _store_error(row: ModelVersion, error: RegistryError | None) -> bool:
    """Return whether the kind of result has changed. An outage does not end a denial."""
    had_error = bool(row.metrics_error)
    was_denied = row.has_problem(VersionProblem.ACCESS_DENIED)
    if error is None:
        row.set_message("metrics_error", "")
        return had_error
    if was_denied or isinstance(error, AccessDenied):
        row.set_message("metrics_error", error.sentence, VersionProblem.ACCESS_DENIED)
        return not was_denied
    row.set_message("metrics_error", error.sentence)
    return not had_error
