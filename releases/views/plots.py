"""Serve the stored plots of model versions."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404

from catalog.views.page import Page
from models_registry.models import ModelPlot, ModelVersion
from releases.evidence.storage import open_evidence_file


class PlotImage(Page):
    """``/model-plots/<id>/``. The media type comes from the content, never from the registry."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        visible = ModelPlot.objects.filter(version__in=ModelVersion.objects.visible_to(self.caller))
        plot = get_object_or_404(visible, pk=self.kwargs["pk"], pruned_at=None)
        headers = {
            "Content-Type": f"image/{plot.format}",
            "Content-Disposition": f'inline; filename="{plot.file_name}"',
            "Cache-Control": "private, no-store",
            "Cross-Origin-Resource-Policy": "same-origin",
            "X-Content-SHA256": plot.sha256,
            "X-Content-Type-Options": "nosniff",
        }
        with open_evidence_file(plot.sha256) as stream:
            return HttpResponse(stream.read(), headers=headers)
