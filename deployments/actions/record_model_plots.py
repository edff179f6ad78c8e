"""Store the plots that a worker downloaded from a model registry."""

from dataclasses import asdict
from io import BytesIO
from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from common.text_lists import join_first
from models_registry.audit_events import ModelEvent
from models_registry.models import ModelPlot, ModelVersion
from models_registry.sync.plots import DownloadedPlot, PlotDownload
from releases.evidence.storage import hash_stream, store_evidence_file

MAX_STORED_PLOTS: Final = 100
"""For each version, including replaced ones."""


@governed(Safeguard.SYSTEM_ONLY)
def record_model_plots(version: ModelVersion, download: PlotDownload) -> None:
    """Add the new and changed plots, unless another import has finished since the version was loaded.

    Raises:
        EvidenceStorageError: A file could not be written. Nothing was recorded.
    """
    stored = list(version.plots.all()) if download.plots else []
    latest = {(row.run_id, row.path): row.sha256 for row in stored}
    added: list[ModelPlot] = []
    remarks = list(download.remarks)
    for item in download.plots:
        plot = _build_plot(version, item)
        if latest.get((plot.run_id, plot.path)) == plot.sha256:
            continue
        if len(stored) + len(added) >= MAX_STORED_PLOTS:
            remarks.append(
                f"Skipped newer plots: a version keeps at most {MAX_STORED_PLOTS} images."
            )
            break
        store_evidence_file(BytesIO(item.content), plot.sha256)
        added.append(plot)
    with transaction.atomic(durable=True):
        rows = ModelVersion.objects.filter(pk=version.pk)
        if not rows.filter(plots_checked_at=version.plots_checked_at).update(
            plots_checked_at=timezone.now(),
            plots_fingerprint=download.fingerprint,
            plot_remarks=remarks,
        ):
            return
        rows.filter(plots_due_at=version.plots_due_at).update(plots_due_at=None)
        if added and version.artifact_version:
            ModelPlot.objects.bulk_create(added)
            record(
                ModelEvent.PLOTS_IMPORTED,
                subject=version.artifact_version,
                by=get_system_user(),
                what=join_first([plot.path for plot in added]),
                sha256=[plot.sha256 for plot in added],
            )


def _build_plot(version: ModelVersion, item: DownloadedPlot) -> ModelPlot:
    fields = asdict(item.remote)
    del fields["file"]
    plot = ModelPlot(version=version, **fields, **item.image._asdict())
    plot.sha256, plot.size = hash_stream(BytesIO(item.content))
    plot.evaluated_at = item.remote.evaluated_at or plot.imported_at
    return plot
