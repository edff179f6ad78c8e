"""Pair the plots of a model version with the champion's."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from models_registry.display.plot_names import format_plot_title, rank_plot
from models_registry.models import ModelPlot, ModelVersion


@dataclass(frozen=True)
class PlotFigure:
    """The image to show, and the other ones with the same file name and dataset."""

    plot: ModelPlot
    earlier: Sequence[ModelPlot]
    later: Sequence[ModelPlot]
    is_after_decision: bool

    @property
    def note(self) -> str:
        if self.is_after_decision:
            return "Imported after the decision."
        if self.later:
            return "Replaced in MLflow after the decision."
        return "Replaces an earlier image." if self.earlier else ""


@dataclass(frozen=True)
class PlotPair:
    title: str
    champion: PlotFigure | None
    challenger: PlotFigure | None

    @property
    def on_other_data(self) -> bool:
        new, old = self.challenger, self.champion
        return bool(new and old and new.plot.dataset != old.plot.dataset)


def load_plots(
    records: Iterable[ModelVersion | None],
) -> dict[ModelVersion | None, list[ModelPlot]]:
    """Return the plots of each version, in at most one query."""
    by_id = {record.pk: record for record in records if record and record.plots_checked_at}
    plots: dict[ModelVersion | None, list[ModelPlot]] = defaultdict(list)
    for plot in ModelPlot.objects.filter(version__in=by_id).order_by("evaluated_at", "id"):
        plot.version = by_id[plot.version_id]
        plots[plot.version].append(plot)
    return plots


def pair_plots(
    challenger: Sequence[ModelPlot], champion: Sequence[ModelPlot], decided_at: datetime | None
) -> list[PlotPair]:
    """Pair by file name, preferring the same dataset. Images from after a decision replace none."""
    new, old = _select_figures(challenger, decided_at), _select_figures(champion, decided_at)
    unmatched = {key[0]: figure for key, figure in old.items() if key not in new}
    pairs = [
        PlotPair(format_plot_title(key[0]), old.get(key) or unmatched.pop(key[0], None), figure)
        for key, figure in new.items()
    ]
    return pairs + [PlotPair(format_plot_title(path), row, None) for path, row in unmatched.items()]


def _select_figures(
    plots: Sequence[ModelPlot], decided_at: datetime | None
) -> dict[tuple[str, str], PlotFigure]:
    series = defaultdict(list)
    for plot in sorted(plots, key=lambda row: rank_plot(f"{row.path} {row.dataset}")):
        series[plot.path, plot.dataset].append(plot)
    figures = {}
    for key, rows in series.items():
        known = [row for row in rows if decided_at is None or row.imported_at <= decided_at]
        shown = (known or rows)[-1]
        index = rows.index(shown)
        earlier, later = (
            [row for row in part if row.sha256 != shown.sha256]
            for part in (rows[:index], rows[index:])
        )
        figures[key] = PlotFigure(shown, earlier, later, is_after_decision=not known)
    return figures
