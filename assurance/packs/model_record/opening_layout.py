"""Lay out the models that the PDF opens with, and add their plots to the pack."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

from assurance.packs.model_record.opening import OpeningModel
from assurance.packs.omissions import EXPLANATIONS, OmissionReason
from assurance.packs.zip_file import PackZipArchive
from common.text_lists import join_first
from models_registry.models import ModelPlot
from releases.errors import EvidenceLost
from releases.evidence.storage import open_evidence_file
from releases.model_review.comparison.formats import EMPTY_CELL
from releases.model_review.comparison.plots import PlotFigure

_MAX_PIXELS: Final = 60_000_000
"""Of all images in the PDF, which are decoded in memory."""
_MAX_BYTES: Final = 50_000_000


@dataclass
class ReportOpening:
    """The blocks for ``report.typ``, their images by file name, and the omitted plots by hash."""

    archive: PackZipArchive
    blocks: list[dict[str, Any]] = field(default_factory=list)
    images: dict[str, bytes] = field(default_factory=dict)
    omitted: dict[str, str] = field(default_factory=dict)
    _pixels: int = 0

    def add_model(self, model: OpeningModel) -> None:
        self.blocks += self._iter_blocks(model)

    def add_file(self, plot: ModelPlot) -> bytes:
        """Copy the plot to ``plots/`` and return its content, which is empty if the file is gone."""
        try:
            with open_evidence_file(plot.sha256) as stream:
                content = stream.read()
        except EvidenceLost:
            self.omitted[plot.sha256] = (
                OmissionReason.RETENTION if plot.pruned_at else OmissionReason.MISSING
            )
            return b""
        if (path := f"plots/{plot.file_name}") not in self.archive.hashes:
            self.archive.add(path, content)
        return content

    def _iter_blocks(self, model: OpeningModel) -> Iterator[dict[str, Any]]:
        summary, panel = model.summary, model.summary.panel
        yield {"heading": panel.challenger, "level": 1}
        yield {"facts": list(_iter_facts(model))}
        if panel.headline:
            yield {
                "header": ["Metric", panel.champion_title, "This version", "Result"],
                "wide": [True, True, True, False],
                "rows": [
                    [
                        row.name,
                        _name_score(row.champion, row.champion_dataset or row.dataset),
                        _name_score(row.challenger, row.dataset),
                        row.change_label if panel.is_compared else "",
                    ]
                    for row in panel.headline
                ],
            }
        if panel.also_worse:
            yield {"text": f"Worse in {join_first(panel.also_worse)}."}
        for pair in summary.plots:
            sides = [(panel.challenger, pair.challenger)]
            if panel.is_compared:
                sides.insert(
                    0, (f"{panel.champion} ({panel.champion_title.lower()})", pair.champion)
                )
            yield {"title": pair.title, "plots": [self._build_figure(*side) for side in sides]}
        for remark in summary.data.record.plot_remarks if summary.data.record else ():
            yield {"text": remark}

    def _build_figure(self, name: str, figure: PlotFigure | None) -> dict[str, str]:
        if figure is None:
            return {"caption": f"{name}: no such plot was imported."}
        plot = figure.plot
        caption = f"{' on '.join(filter(None, (name, plot.dataset)))}. {figure.note}"
        if plot.file_name not in self.images:
            content, pixels = self.add_file(plot), self._pixels + plot.width * plot.height
            if not content:
                why = EXPLANATIONS[self.omitted[plot.sha256]]
                return {"caption": f"{caption} The image was {why}.", "sha256": plot.sha256}
            if pixels > _MAX_PIXELS or sum(map(len, self.images.values())) > _MAX_BYTES:
                return {"caption": f"{caption} See the folder plots/.", "sha256": plot.sha256}
            self.images[plot.file_name], self._pixels = content, pixels
        return {"caption": caption, "sha256": plot.sha256, "file": plot.file_name}


def _iter_facts(model: OpeningModel) -> Iterator[list[str]]:
    summary, request, record = model.summary, model.request, model.record
    yield ["Purpose", " · ".join(summary.purpose) or "Not stated"]
    yield ["Limitations", " · ".join(summary.limitations) or "Not stated"]
    yield ["Current owner", record.owner.display_name if record and record.owner else "Unassigned"]
    yield ["Current risk tier", record.get_risk_tier_display() if record else "Not set"]
    if request:
        is_left_out = summary.data.version.artifact_id in request.not_applied
        state = "not applied" if is_left_out else request.get_state_display().lower()
        state += ", report-only" if request.report_only else ""
        yield ["Change request", f"{request.label} to {request.environment.name}: {state}"]
        yield ["Approved by", ", ".join(model.approvers) or "No approval"]
        yield [summary.panel.champion_title, summary.panel.champion or "None recorded"]
    yield ["As of", f"{model.scores_at:%Y-%m-%d %H:%M} UTC"]


def _name_score(value: str, dataset: str) -> str:
    return value if value == EMPTY_CELL else f"{value} on {dataset}"
