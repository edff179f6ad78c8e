"""Describe a train's status and its next step, without naming hidden members."""

from dataclasses import dataclass, field
from typing import Final

from catalog.zones import format_local_time
from deployments.trains.checks import is_request_blocked
from deployments.trains.kept_members import is_kept
from deployments.trains.models import TrainMember
from deployments.trains.overview import StageOverview, TrainOverview
from deployments.trains.states import TrainState
from deployments.trains.styles import is_scheduled
from releases.changes.list_rows import summarize_blockers
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState

_HIDDEN_CAUSE: Final = "The cause is in a project that you cannot view."
_MESSAGES: Final = {
    TrainState.PAUSED: (
        "The train is paused",
        "Nothing else starts until the train is resumed. Deployments in progress continue.",
    ),
    TrainState.STOPPED: (
        "The train has stopped",
        "Nothing else starts. Roll back the train, or resolve the problem and resume it.",
    ),
    TrainState.COMPLETED: ("The train has completed", "All stages have finished."),
    TrainState.CANCELED: (
        "The train was canceled",
        "It starts nothing else. Deployed releases were not changed.",
    ),
    TrainState.ROLLING_BACK: (
        "The train is rolling back",
        "Stages are rolled back in reverse order. Each rollback follows its environment's policy.",
    ),
    TrainState.ROLLBACK_STOPPED: (
        "The rollback has stopped",
        "Earlier stages are still deployed. Resolve or skip the problem, then roll back again.",
    ),
    TrainState.ROLLED_BACK: (
        "The rollback has finished",
        "Each environment that was rolled back stays pinned until it is unpinned.",
    ),
}


@dataclass(frozen=True)
class TrainStatus:
    """Context for ``components/notice.html``."""

    title: str
    text: str
    details: list[str] = field(default_factory=list)


def describe_train(overview: TrainOverview, *, is_operator: bool) -> TrainStatus:
    train, stage = overview.train, overview.current_stage
    details = [f"{_name(m)}: {m.problem}" for m in overview.members if m.problem]
    details += [
        f"{_name(m)} was not rolled back." for m in overview.members if m.is_rollback_skipped
    ]
    if overview.is_blocked and stage is not None:
        return _describe_block(overview, stage, details, is_operator=is_operator)
    if any(is_kept(train, member) for member in overview.members):
        text = "The change requests that it kept wait until a user who can deploy starts them."
        return TrainStatus("The train was canceled", text, details)
    if any(member.is_started for member in overview.members):
        text = "The change requests that it kept and that were started continue without it."
        return TrainStatus("The train was canceled", text, details)
    if train.state == TrainState.RUNNING and stage is not None:
        return TrainStatus(*_describe_progress(overview, stage), details)
    if train.state == TrainState.CANCELED and train.rollback_by_id:
        text = "Some of its change requests may still be deployed."
        return TrainStatus("The rollback is incomplete", text, details)
    is_stopped = train.state in {TrainState.STOPPED, TrainState.ROLLBACK_STOPPED}
    if is_stopped and not details and overview.hidden_count:
        details = [_HIDDEN_CAUSE]
    return TrainStatus(*_MESSAGES[TrainState(train.state)], details)


def _describe_block(
    overview: TrainOverview, stage: StageOverview, problems: list[str], *, is_operator: bool
) -> TrainStatus:
    blocked = [m for m in stage.members if not m.is_skipped and is_request_blocked(m)]
    details = [*(f"{_name(m)}: {describe_member(overview, m)}" for m in blocked), *problems]
    hint = " You can also skip the change request or cancel the train." if is_operator else ""
    return TrainStatus(
        f"Stage {stage.stage.position} of {len(overview.stages)} is blocked",
        f"The train continues when the cause is resolved.{hint}",
        details or [_HIDDEN_CAUSE],
    )


def _describe_progress(overview: TrainOverview, stage: StageOverview) -> tuple[str, str]:
    name, starts_at = (
        f"Stage {stage.stage.position} of {len(overview.stages)}",
        overview.train.starts_at,
    )
    if starts_at and is_scheduled(overview.train):
        return (
            "The train is scheduled",
            f"{name} starts on {format_local_time(starts_at)}, once approved.",
        )
    if stage.bake_ends_at:
        ends_at = format_local_time(stage.bake_ends_at)
        return f"{name} is baking", f"It passes on {ends_at} if its environments stay healthy."
    states = [member.change_request.state for member in stage.members]
    if ChangeRequestState.AWAITING_APPROVAL in states:
        return (
            f"{name} is awaiting approval",
            "Each change request starts as soon as it is approved.",
        )
    return (
        f"{name} is in progress",
        "It passes when all its change requests are deployed and healthy.",
    )


def _name(member: TrainMember) -> str:
    request = member.change_request
    return f"{request.label} ({request.project.name}, {request.environment.name})"


def describe_member(overview: TrainOverview, member: TrainMember) -> str:
    """Return what the member is waiting for, other than its train."""
    request = member.change_request
    if member.problem:
        return member.problem
    if position := overview.awaited_stages.get(member):
        return f"Can be started after stage {position} is deployed and has passed its bake time."
    if request.state == ChangeRequestState.SCHEDULED:
        waits = get_reasons(request, Effect.WAIT)
        return " ".join(
            row.text for row in waits if row.params.get("train") != overview.train.label
        )
    return summarize_blockers(request)
