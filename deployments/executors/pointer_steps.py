"""The steps of a deployment that moves pointers. Each can be repeated after a worker has died."""

from collections.abc import Iterable, Sequence
from dataclasses import asdict
from typing import TYPE_CHECKING, Any, Final
from zlib import crc32

from catalog.models import ArtifactVersion
from deployments.audit_events import DeploymentEvent
from deployments.executors.port import PermanentError, PlannedStep, Pointer, PointerState
from deployments.executors.work import WAS_NEW_KEY, DeploymentSuspended, Work
from deployments.models import DeploymentStep, StepState, StepType
from releases.models import ChangeRequest

if TYPE_CHECKING:
    from deployments.executors.pointer import PointerExecutor

_MAX_KEY_LENGTH: Final = 63
_MAX_TITLE_LENGTH: Final = 200
_TITLES: Final = {
    StepType.PLAN: "Check {version}",
    StepType.APPLY: "Point {pointer} to {version}",
    StepType.VERIFY: "Read back {pointer}",
}
_REFERENCE_KINDS: Final = ("hosted_model",)
"""Artifacts that a release only refers to. They need no deployment and cannot be compared."""


def plan_steps(pointers: Sequence[Pointer], change_request: ChangeRequest) -> list[PlannedStep]:
    """Return a check, a move and a read-back for each pointer that the release has a version for."""
    versions = _load_versions(change_request)
    return [
        PlannedStep(
            verb,
            title.format(pointer=pointer.display_name, version=version)[:_MAX_TITLE_LENGTH],
            _step_key(pointer),
            {"pointer": asdict(pointer)},
        )
        for verb, title in _TITLES.items()
        for pointer in pointers
        if (version := versions.get(pointer.artifact))
    ]


def find_referenced(versions: Iterable[ArtifactVersion]) -> set[str]:
    return {item.artifact.name for item in versions if item.artifact.kind in _REFERENCE_KINDS}


def deploy(executor: "PointerExecutor", work: Work) -> str:
    """Run the remaining steps, and return a summary."""
    versions = _load_versions(work.change_request)
    if work.open(StepType.PLAN) or not work.steps:
        obstacles = executor.obstacles(list(versions.values()), work.target)
        if obstacles or not work.steps:
            raise PermanentError(" ".join(obstacles) or "The release has nothing to deploy.")
    for step in work.open(StepType.PLAN):
        _prepare(executor, work, step, versions[get_pointer(step).artifact])
    for step in work.open(StepType.APPLY):
        _move(executor, work, step, versions[get_pointer(step).artifact])
    work.start_verification()
    moved = {get_pointer(step).artifact for step in work.steps if step.verb == StepType.APPLY}
    references = find_referenced(versions.values())
    others = {"uncompared": sorted(references), "skipped": sorted({*versions} - moved - references)}
    for step in work.open(StepType.VERIFY):
        _read_back(executor, work, step, versions[get_pointer(step).artifact], others)
    verified = [step.sentence for step in work.steps if step.verb == StepType.VERIFY]
    return " ".join(verified).removesuffix(".")


def roll_back(executor: "PointerExecutor", work: Work) -> list[str]:
    """Move every moved pointer back, and return the errors of those that could not be."""
    resume_times = []
    for step in work.open(StepType.ROLL_BACK):
        work.begin(step)
        try:
            _move_back(executor, work, step)
        except DeploymentSuspended as suspended:
            resume_times.append(suspended.resume_at)
        except PermanentError as error:
            work.failed(step, f"{step.workload} was not rolled back. {error.sentence}")
    if resume_times:
        raise DeploymentSuspended(min(resume_times))
    failed = (StepType.ROLL_BACK, StepState.FAILED)
    return [step.sentence for step in work.steps if (step.verb, step.state) == failed]


def get_pointer(step: DeploymentStep) -> Pointer:
    """Return the pointer of a plan, apply or verify step."""
    return Pointer(**step.record["pointer"])


def _prepare(
    executor: "PointerExecutor", work: Work, step: DeploymentStep, version: ArtifactVersion
) -> None:
    pointer = get_pointer(step)
    work.begin(step)
    if "before" not in step.record:  # before the check, which can take long
        before = executor.read(work.target, pointer)
        _wait_until_settled(work, step, before)
        work.remember(step, before=before.value, before_label=before.label)
    value = executor.prepare(work, step, pointer, version)
    work.done(
        step,
        f"{version} can be deployed. {pointer.display_name} points to {step.record['before_label']}.",
        keep_in_mind={"value": value},
    )


def _move(
    executor: "PointerExecutor", work: Work, step: DeploymentStep, version: ArtifactVersion
) -> None:
    pointer, plan = get_pointer(step), _get_plan(work, step)
    has_started = step.started_at is not None
    current = (
        _read_moved(executor, work, plan) if has_started else executor.read(work.target, pointer)
    )
    if current.value != plan["value"]:
        # The step begins only after these checks, so that a refusal leaves nothing to roll back.
        if current.value != plan["before"]:
            raise PermanentError(_describe_conflict(pointer, current))
        _wait_until_settled(work, step, current)
        if not any(other.record.get("has_moved") for other in work.steps):
            work.require_clearance()
        work.begin(step)
        work.confirm()
        executor.move(work, pointer, plan["value"], current)
    work.done(
        step,
        f"{pointer.display_name} was set to {version}.",
        event=DeploymentEvent.APPLIED,
        keep_in_mind={"has_moved": plan["value"] != plan["before"]},
        workload=pointer.location,
        images=f"{version} ({version.digest})",
    )


def _read_back(
    executor: "PointerExecutor",
    work: Work,
    step: DeploymentStep,
    version: ArtifactVersion,
    others: dict[str, list[str]],
) -> None:
    pointer = get_pointer(step)
    work.begin(step)
    current = _read_moved(executor, work, _get_plan(work, step))
    _wait_until_settled(work, step, current)
    if current.error:
        raise PermanentError(f"{pointer.location} failed: {current.error}")
    if current.value != _get_plan(work, step)["value"]:
        raise PermanentError(_describe_conflict(pointer, current))
    if current.digest != version.digest:
        raise PermanentError(
            f"{pointer.location} points to {current.label} with the digest "
            f"{current.digest or 'unknown'}, but {version.digest} was approved."
        )
    executor.verify(work, step, pointer, version)
    work.done(
        step,
        f"{pointer.display_name} points to {current.label}.",
        event=DeploymentEvent.VERIFIED,
        keep_in_mind={"artifacts": [pointer.artifact], **others},
        workload=pointer.location,
        images=f"{version} ({version.digest})",
    )


def _move_back(executor: "PointerExecutor", work: Work, step: DeploymentStep) -> None:
    plan = _get_plan(work, step)
    pointer = Pointer(**plan["pointer"])
    current = _read_moved(executor, work, plan)
    if current.value == plan["value"] != plan["before"] and "moved" not in step.record:
        if not executor.can_move_while_pending:
            _wait_until_settled(work, step, current)
        moved_from = current
        work.change_once(
            step, "moved", lambda: executor.move(work, pointer, plan["before"], moved_from)
        )
        current = _read_moved(executor, work, plan)
    _wait_until_settled(work, step, current)
    if current.value != plan["before"]:
        raise PermanentError(f"It was changed outside Gatehouse and points to {current.label}.")
    if current.error:
        raise PermanentError(current.error)
    work.done(
        step,
        f"{pointer.display_name} points to {current.label} again.",
        event=DeploymentEvent.WORKLOAD_ROLLED_BACK,
        keep_in_mind={WAS_NEW_KEY: not plan["before"]},
        workload=pointer.location,
        images=current.label,
    )


def _read_moved(executor: "PointerExecutor", work: Work, plan: dict[str, Any]) -> PointerState:
    """Read a pointer that may be on its way to the planned value, or back."""
    state = executor.read(work.target, Pointer(**plan["pointer"]))
    before, value = plan["before"], plan["value"]
    if state.value in {before, value}:
        return state
    return (
        executor.recognize_move(state, before, value)
        or executor.recognize_move(state, value, before)
        or state
    )


def _wait_until_settled(work: Work, step: DeploymentStep, state: PointerState) -> None:
    if not state.pending:
        return
    if work.is_past_deadline:
        raise PermanentError(f"{step.workload} was not ready before the timeout. {state.pending}")
    work.suspend(step, state.pending)


def _describe_conflict(pointer: Pointer, current: PointerState) -> str:
    return (
        f"{pointer.location} was changed outside Gatehouse during the deployment, and points to "
        f"{current.label}. Find out why, then submit a new change request."
    )


def _get_plan(work: Work, step: DeploymentStep) -> dict[str, Any]:
    key = (StepType.PLAN, step.workload)
    return dict(next(other for other in work.steps if (other.verb, other.workload) == key).record)


def _load_versions(change_request: ChangeRequest) -> dict[str, ArtifactVersion]:
    versions = change_request.release.artifact_versions.select_related("artifact")
    return {version.artifact.name: version for version in versions}


def _step_key(pointer: Pointer) -> str:
    """Return the name that links a pointer's steps, shortened without losing its uniqueness."""
    if len(pointer.name) <= _MAX_KEY_LENGTH:
        return pointer.name
    return f"{pointer.name[: _MAX_KEY_LENGTH - 9]}…{crc32(pointer.name.encode()):08x}"
