"""The other versions of the sweep that a requested model was selected from."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from catalog.models import ArtifactKind
from models_registry.models import ModelVersion
from portal.change_requests.detail import ChangeRequestDetail
from releases.context.loaders.production_floor import ProductionFloor
from releases.evaluation.sweep_ranking import FloorResult, RankedVersion, rank_versions
from releases.model_review.comparison.row_summary import format_score
from releases.models import ModelCandidate

MAX_ROWS: Final = 25


class SweepRow(NamedTuple):
    version: ModelVersion
    is_requested: bool
    score: str
    metric: str
    dataset: str
    note: str


class Sweep(NamedTuple):
    """``rows`` are the best of its ``size`` versions, with their current scores."""

    model: str
    size: int
    rows: list[SweepRow]


def list_sweeps(detail: ChangeRequestDetail) -> Iterator[Sweep]:
    """Runs no query unless the release has a model."""
    for version in detail.context.versions:
        if version.artifact.kind != ArtifactKind.MODEL or version not in detail.context.changed:
            continue
        own = ModelCandidate.objects.filter(version__artifact_version=version)
        members = ModelVersion.objects.filter(
            model__artifact=version.artifact_id, candidate__sweep__in=own.values("sweep")
        )
        related = members.select_related("candidate", "model", "artifact_version__artifact")
        if len(versions := list(related.order_by("-number"))) > 1:
            floor = ProductionFloor.load(detail.change_request.environment)
            rows = [_build_row(row, version.pk) for row in rank_versions(versions, floor)]
            shown = [row for index, row in enumerate(rows) if index < MAX_ROWS or row.is_requested]
            yield Sweep(version.artifact.display_name, len(rows), shown)


def _build_row(ranked: RankedVersion, requested_id: int) -> SweepRow:
    version, score = ranked.version, ranked.shown
    note = "Below the floor" if ranked.floor == FloorResult.MISSED else ""
    if version.candidate.is_incompatible:
        note = "Incompatible signature"
    return SweepRow(
        version,
        is_requested=version.artifact_version_id == requested_id,
        score=format_score(score) if score else "",
        metric=score.name if score else "",
        dataset=score.data_label if score else "",
        note=note or version.candidate.skip_reason,
    )
