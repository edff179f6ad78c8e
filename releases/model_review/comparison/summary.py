"""What a reviewer needs first: a model's purpose, limitations, scores and plots."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from django.utils import timezone

from models_registry.inventory.models import InventoryModel
from releases.model_review.comparison.comparison import ModelVersionComparison
from releases.model_review.comparison.panel import ComparisonPanel, build_comparison_panel
from releases.model_review.comparison.plots import PlotPair, load_plots, pair_plots
from releases.model_review.comparison.version_data import ModelVersionData
from releases.models import Approval, CardRevision, ChangeRequest


@dataclass(frozen=True, kw_only=True)
class ModelSummary:
    data: ModelVersionData
    panel: ComparisonPanel
    has_card: bool
    purpose: Sequence[str]
    limitations: Sequence[str]
    plots: Sequence[PlotPair]


def get_decision_time(request: ChangeRequest, approvals: Iterable[Approval]) -> datetime | None:
    """Return the time of the first valid approval or rejection, or else of the request's end."""
    ended_at = request.deployed_at or (request.state_since if request.is_final else None)
    return min((row.given_at for row in approvals if row.voided_at is None), default=ended_at)


def load_model_summaries(
    comparisons: Sequence[ModelVersionComparison],
    environment: str,
    *,
    decided_at: datetime | None = None,
    card_at: datetime | None = None,
    until: datetime | None = None,
) -> list[ModelSummary]:
    """Return a summary of each comparison's challenger, in at most three queries.

    Args:
        decided_at: Show the plots that were current at this time.
        card_at: Read the cards as of this time.
        until: Ignore the plots that were imported later.
    """
    until = until or timezone.now()
    versions = [row.challenger.version for row in comparisons]
    revisions = CardRevision.objects.filter(
        card__artifact_version__in=versions, saved_at__lte=card_at or until
    )
    latest = revisions.order_by("card_id", "-number").distinct("card_id")
    cards = dict(latest.values_list("card__artifact_version", "content"))
    records = InventoryModel.objects.filter(artifact__in=[row.artifact_id for row in versions])
    purposes = dict(records.values_list("artifact", "purpose"))
    plots = load_plots(
        side.record for row in comparisons for side in (row.challenger, row.champion) if side
    )
    summaries = []
    for row in comparisons:
        data, card = row.challenger, cards.get(row.challenger.version.pk, {})
        purpose = purposes.get(data.version.artifact_id) or card.get("overview")
        new, old = (
            [plot for plot in plots[record] if plot.imported_at <= until]
            for record in (
                data.record,
                row.champion.record if row.champion and not row.is_same else None,
            )
        )
        summaries.append(
            ModelSummary(
                data=data,
                panel=build_comparison_panel(row, environment),
                has_card=data.version.pk in cards,
                purpose=card.get("intended_use") or ([purpose] if purpose else []),
                limitations=card.get("limitations", []),
                plots=pair_plots(new, old, decided_at),
            )
        )
    return summaries
