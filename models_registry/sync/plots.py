"""Download and check the plots of a model version."""

from collections import defaultdict
from dataclasses import asdict, dataclass, field
from typing import Final, NamedTuple

from django.utils import timezone

from common.text_lists import join_first
from models_registry.clients.base import (
    PlotListing,
    PlotSource,
    RegistryRejected,
    RegistryServerError,
    RemotePlot,
)
from models_registry.clients.values import compute_fingerprint
from models_registry.display.plot_names import rank_plot
from models_registry.models import ModelVersion
from models_registry.sync.queue import enqueue_plot_import
from report_formats.raster_images import ImageRejected, RasterImage, inspect_image

MAX_PLOTS: Final = 20
MAX_BYTES: Final = 5_000_000
_MAX_DOWNLOADS: Final = 2 * MAX_PLOTS
_TOO_LARGE: Final = f"larger than {MAX_BYTES // 1_000_000} MB"


class DownloadedPlot(NamedTuple):
    remote: RemotePlot
    content: bytes
    image: RasterImage


@dataclass
class PlotDownload:
    """The result of one import. Without a fingerprint, the next import downloads the files again."""

    plots: list[DownloadedPlot] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)
    fingerprint: str = ""


def schedule_plot_import(row: ModelVersion) -> None:
    """Mark the locked row, which the caller saves, and enqueue the job."""
    row.plots_due_at = timezone.now()
    enqueue_plot_import(row.model.registry_id)


def download_plots(client: PlotSource, version: ModelVersion) -> PlotDownload:
    """Return the valid plots, or none if the listing is the same as at the last import.

    Raises:
        RegistryError: The registry is unavailable.
    """
    listing = _list_plots(client, version)
    fingerprint = compute_fingerprint([asdict(listing)])
    if fingerprint == version.plots_fingerprint:
        return PlotDownload([], version.plot_remarks, fingerprint)
    result = PlotDownload([], list(listing.remarks), fingerprint)
    skipped: dict[str, list[str]] = defaultdict(list)
    for index, plot in enumerate(sorted(listing.plots, key=lambda plot: rank_plot(plot.path))):
        if len(result.plots) >= MAX_PLOTS or index >= _MAX_DOWNLOADS:
            skipped[f"over the limit of {MAX_PLOTS} plots"].append(plot.path)
            continue
        try:
            result.plots.append(_download(client, plot))
        except ImageRejected as error:
            skipped[str(error)].append(plot.path)
        except RegistryRejected, RegistryServerError:
            skipped["the download failed"].append(plot.path)
            result.fingerprint = ""
    result.remarks += [f"Skipped {join_first(paths)}: {why}." for why, paths in skipped.items()]
    # The evaluation of another model may have overwritten a file since it was listed.
    if result.plots and (current := _list_plots(client, version)) != listing:
        unchanged = [plot for plot in result.plots if plot.remote in current.plots]
        return PlotDownload(unchanged, [*result.remarks, "The plots changed during the import."])
    return result


def _list_plots(client: PlotSource, version: ModelVersion) -> PlotListing:
    # Without logged models, only the registered versions show that a run has several models.
    siblings = (
        ModelVersion.objects.filter(
            model__registry=version.model.registry_id, run_id=version.run_id, mlflow_model_id=""
        )
        .exclude(download_uri=version.download_uri)
        .exclude(source=version.source)
    )
    is_shared = not version.mlflow_model_id and siblings.exists()
    return client.plots(version.run_id, version.mlflow_model_id, is_run_shared=is_shared)


def _download(client: PlotSource, plot: RemotePlot) -> DownloadedPlot:
    if (plot.size or 0) > MAX_BYTES:
        raise ImageRejected(_TOO_LARGE)
    buffer = bytearray()
    for chunk in client.read_plot(plot):
        buffer += chunk
        if len(buffer) > MAX_BYTES:
            raise ImageRejected(_TOO_LARGE)
    content = bytes(buffer)
    return DownloadedPlot(plot, content, inspect_image(content))
