"""Images for tests of model plots."""

import struct
import zlib

from deployments.actions.record_model_plots import record_model_plots
from models_registry.clients.base import RemotePlot
from models_registry.sync.plots import DownloadedPlot, PlotDownload
from report_formats.raster_images import RasterImage


def build_chunk(kind, data=b""):
    return struct.pack(f">I4s{len(data)}sI", len(data), kind, data, zlib.crc32(kind + data))


def build_png(shade=0, *, size=(4, 3), pixels=None, extra=b""):
    pixels = (b"\0" + bytes([shade]) * size[0]) * size[1] if pixels is None else pixels
    header = build_chunk(b"IHDR", struct.pack(">IIBBBBB", *size, 8, 0, 0, 0, 0))
    data = build_chunk(b"IDAT", zlib.compress(pixels))
    return b"\x89PNG\r\n\x1a\n" + header + extra + data + build_chunk(b"IEND")


def store_plot(version, path="confusion_matrix.png", shade=0):
    """Store a plot without a registry."""
    remote = RemotePlot("0", version.run_id, path, None, "", None, path)
    plot = DownloadedPlot(remote, build_png(shade), RasterImage("png", 4, 3))
    version.refresh_from_db()
    record_model_plots(version, PlotDownload([plot]))
    return version.plots.last()
