"""Trains as one user sees them, for the pages and the API. Hidden members appear only as a count."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db.models import Exists, OuterRef

from catalog.models import Project, User
from catalog.templatetags.status_styles import StatusStyle, get_status_style
from deployments.trains.checks import HAS_OPEN_FINDING, is_blocked
from deployments.trains.kept_members import find_unfinished_stage, is_kept
from deployments.trains.models import ReleaseTrain, TrainMember, TrainStage
from deployments.trains.states import FORWARD_STATES, TrainState
from deployments.trains.styles import get_train_style, is_scheduled

STAGE_STYLES = {
    "waiting": StatusStyle("neutral", "circle-dashed", "Waiting"),
    "active": StatusStyle("active", "progress", "In progress"),
    "blocked": get_status_style("blocked"),
    "baking": StatusStyle("active", "hourglass", "Baking"),
    "stopped": StatusStyle("bad", "alert-octagon", "Stopped"),
    "passed": StatusStyle("good", "circle-check", "Passed"),
    "ended": StatusStyle("neutral", "circle-off", "Ended"),
}


@dataclass(frozen=True)
class StageOverview:
    """A stage with the members that the user can view."""

    stage: TrainStage
    state: str
    members: list[TrainMember]
    hidden_count: int

    @property
    def style(self) -> StatusStyle:
        return STAGE_STYLES[self.state]

    @property
    def bake_ends_at(self) -> datetime | None:
        started_at = self.stage.bake_started_at
        if self.state != "baking" or started_at is None:
            return None
        return started_at + timedelta(seconds=self.stage.bake_seconds)


@dataclass(frozen=True)
class TrainOverview:
    """A train with its stages.

    Attributes:
        awaited_stages: for kept members that cannot be started yet, the stage that they wait for.
    """

    train: ReleaseTrain
    stages: list[StageOverview]
    awaited_stages: dict[TrainMember, int]

    @property
    def pk(self) -> int:
        return self.train.pk

    @property
    def style(self) -> StatusStyle:
        return get_train_style(self.train, is_blocked=self.is_blocked)

    @property
    def is_blocked(self) -> bool:
        """Whether the train is running, but its current stage cannot pass until someone acts."""
        return any(stage.state == "blocked" for stage in self.stages)

    @property
    def members(self) -> list[TrainMember]:
        """The visible members, in stage order."""
        return [member for stage in self.stages for member in stage.members]

    @property
    def hidden_count(self) -> int:
        return sum(stage.hidden_count for stage in self.stages)

    @property
    def current_stage(self) -> StageOverview | None:
        """The first stage that has not passed, unless the train has ended or is rolling back."""
        pending = (stage for stage in self.stages if stage.state not in {"passed", "ended"})
        return next(pending, None)

    @property
    def project_names(self) -> list[str]:
        return list(dict.fromkeys(member.change_request.project.name for member in self.members))


def load_overviews(trains: Sequence[ReleaseTrain], user: User) -> list[TrainOverview]:
    """Load the stages and members of the trains; one query."""
    visible = Project.objects.visible_to(user).filter(pk=OuterRef("change_request__project"))
    members = TrainMember.objects.filter(train__in=trains).with_requests()
    rows = members.annotate(is_visible=Exists(visible), has_open_finding=HAS_OPEN_FINDING)
    grouped: dict[int, list[TrainMember]] = defaultdict(list)
    for member in rows.order_by("stage__position", "pk"):
        grouped[member.train_id].append(member)
    return [_build_overview(train, grouped[train.pk]) for train in trains]


def _build_overview(train: ReleaseTrain, members: Sequence[TrainMember]) -> TrainOverview:
    stages: dict[TrainStage, list[TrainMember | None]] = defaultdict(list)
    for member in members:
        stages[member.stage].append(member if vars(member)["is_visible"] else None)
    current = next((stage for stage in stages if stage.passed_at is None), None)
    return TrainOverview(
        train,
        [
            StageOverview(
                stage,
                _get_stage_state(train, stage, members, is_current=stage == current),
                list(filter(None, rows)),
                rows.count(None),
            )
            for stage, rows in stages.items()
        ],
        {
            member: position
            for member in members
            if is_kept(train, member) and (position := find_unfinished_stage(member, members))
        },
    )


def _get_stage_state(
    train: ReleaseTrain, stage: TrainStage, members: Sequence[TrainMember], *, is_current: bool
) -> str:
    if stage.passed_at and train.rollback_by_id is None:
        return "passed"
    if train.state not in FORWARD_STATES:
        return "ended"
    if is_current and train.state == TrainState.STOPPED:
        return "stopped"
    if is_current and train.state == TrainState.RUNNING and is_blocked(stage, members):
        return "blocked"
    if is_current and stage.bake_started_at:
        return "baking"
    is_active = is_current and train.state == TrainState.RUNNING and not is_scheduled(train)
    return "active" if is_active else "waiting"
