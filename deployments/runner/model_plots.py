"""Import the plots of model versions, after their import and after each read of their metrics."""

import time
from typing import Final

from common.cache_lock import try_lock
from deployments.actions.record_model_plots import record_model_plots
from models_registry.clients.base import PlotSource, RegistryError
from models_registry.clients.connection import connect
from models_registry.models import ModelVersion
from models_registry.models.managed_service import ManagedService
from models_registry.sync.plots import PlotDownload, download_plots
from models_registry.sync.queue import enqueue_plot_import
from releases.errors import EvidenceStorageError

_BATCH_SECONDS: Final = 20
_LOCK_SECONDS: Final = 120
_NO_DATABRICKS_PLOTS: Final = (
    "Gatehouse does not import plots from Databricks. Look at them in the run."
)


def enqueue_plot_imports() -> None:
    """Queue the imports whose message was lost."""
    due = ModelVersion.objects.refreshable().filter(plots_due_at__isnull=False)
    for registry_id in set(due.values_list("model__registry", flat=True)):
        enqueue_plot_import(registry_id)


def import_due_plots(registry_id: int) -> None:
    """Import for a short time, latest request first. The cache lock is advisory."""
    rows = ModelVersion.objects.refreshable().select_related("model__registry__project")
    due = rows.filter(model__registry=registry_id, plots_due_at__isnull=False)
    ends_at = time.monotonic() + _BATCH_SECONDS
    with try_lock(f"deployments.importing_plots.{registry_id}", _LOCK_SECONDS) as is_locked:
        if not is_locked:
            return
        while time.monotonic() < ends_at and (version := due.order_by("-plots_due_at").first()):
            _import(version)
    if due.exists():
        enqueue_plot_import(registry_id)


def _import(version: ModelVersion) -> None:
    if version.model.registry.service == ManagedService.DATABRICKS:
        record_model_plots(version, PlotDownload(remarks=[_NO_DATABRICKS_PLOTS]))
        return
    try:
        client = connect(version.model.registry)
        found = (
            download_plots(client, version) if isinstance(client, PlotSource) else PlotDownload()
        )
        record_model_plots(version, found)
    except RegistryError as error:
        record_model_plots(
            version, PlotDownload(remarks=[f"Cannot read the plots. {error.sentence}"])
        )
    except EvidenceStorageError:
        remark = "Cannot store the plots. Ask an administrator to check the evidence storage."
        record_model_plots(version, PlotDownload(remarks=[remark]))
