"""The unfinished release trains of the dashboard's projects."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import OuterRef, QuerySet

from catalog.templatetags.status_styles import StatusStyle
from common.db.compiled_query import compiled_query
from deployments.trains.models import ReleaseTrain, TrainMember, TrainStage
from deployments.trains.states import FINISHED_STATES, TrainState
from deployments.trains.styles import get_train_style
from portal.dashboard.selection import ProjectSummary

_ACTIVE_STATES: Final = [state for state in TrainState if state not in FINISHED_STATES]


@dataclass(frozen=True)
class TrainSummary:
    """A train and its progress."""

    id: int
    name: str
    state: str
    style: StatusStyle
    stages: int
    passed_stages: int


@compiled_query()
def _load_trains() -> QuerySet[ReleaseTrain]:
    members = TrainMember.objects.filter(train=OuterRef("pk")).order_by()
    stages = TrainStage.objects.filter(train=OuterRef("pk"))
    return ReleaseTrain.objects.filter(state__in=_ACTIVE_STATES).annotate(
        project_ids=ArraySubquery(members.values("change_request__project")),
        passed_at=ArraySubquery(stages.values("passed_at")),
    )


def load_active_trains(projects: Sequence[ProjectSummary]) -> list[TrainSummary]:
    """Return the trains with a member in these visible projects, stopped ones first. Runs one query."""
    project_ids = {project.pk for project in projects}
    summaries = [
        TrainSummary(
            id=train.pk,
            name=train.name,
            state=train.state,
            style=get_train_style(train),
            stages=len(vars(train)["passed_at"]),
            passed_stages=sum(map(bool, vars(train)["passed_at"])),
        )
        for train in _load_trains()
        if not project_ids.isdisjoint(vars(train)["project_ids"])
    ]
    return sorted(summaries, key=lambda train: train.style.tone != "bad")
