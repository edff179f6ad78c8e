"""Order the versions of a sweep by production's floor, and then by its gate's first metric."""

from collections.abc import Sequence
from enum import IntEnum
from typing import NamedTuple

from django.utils import timezone

from models_registry.models import ModelVersion
from releases.context.loaders.production_floor import MissedFloor, ProductionFloor
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.version_data import load_version_data
from releases.model_review.scores import find_first_metric, select_scores, sort_by_score


class FloorResult(IntEnum):
    """Best first."""

    MET = 0
    UNKNOWN = 1
    MISSED = 2


class RankedVersion(NamedTuple):
    """A version and its place.

    Attributes:
        score: the value that placed it, if it compares with those of the others.
        shown: the score to list, which may be another metric's or dataset's.
    """

    version: ModelVersion
    position: int
    floor: FloorResult
    score: MetricMeasurement | None
    shown: MetricMeasurement | None

    def is_better_than(self, other: RankedVersion) -> bool:
        """Being newer is not enough to replace a request."""
        if self.floor != other.floor:
            return self.floor < other.floor
        if self.score is None:
            return False
        is_tied = other.score is not None and other.score.value == self.score.value
        return self.position < other.position and not is_tied


def rank_versions(versions: Sequence[ModelVersion], floor: ProductionFloor) -> list[RankedVersion]:
    """Return the best first. ``versions`` are imported, and newest first."""
    records = {row.artifact_version_id or 0: row for row in versions}
    imported = [row.artifact_version for row in versions if row.artifact_version]
    data = list(load_version_data(imported, at=timezone.now()).values())
    misses, shown = floor.find_misses(data), select_scores(data, floor.policy)
    metric = find_first_metric(data[0], floor.policy)
    ranking: list[RankedVersion] = []
    for result in FloorResult:
        group = [row for row in data if _get_result(misses.get(row.version.pk)) == result]
        for row, score in sort_by_score(group, metric):
            pk = row.version.pk
            ranking.append(
                RankedVersion(records[pk], len(ranking), result, score, score or shown.get(pk))
            )
    return ranking


def _get_result(miss: MissedFloor | None) -> FloorResult:
    if miss is None:
        return FloorResult.MET
    return FloorResult.MISSED if miss.has_failed else FloorResult.UNKNOWN
