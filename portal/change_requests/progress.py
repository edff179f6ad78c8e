"""Build the progress bar, deployment steps and timeline of a change request."""

from dataclasses import dataclass
from typing import Final

from django.utils import timezone

from catalog.permissions import Permission
from catalog.timeline import Entry, entry_of
from catalog.zones import in_words
from deployments.models import (
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepVerb,
)
from portal.change_requests.rulings import signatures_in_words
from portal.change_requests.story import Story
from releases.outcomes import GateVerdict
from releases.states import ChangeRequestState

_S = ChangeRequestState
_NAMES: Final = ("Submitted", "Checks", "Approvals", "Deploy", "Verify")
_UNTIL: Final = {
    _S.SUBMITTED: 1, _S.CHECKING: 1, _S.BLOCKED: 1,
    _S.AWAITING_APPROVAL: 2, _S.REJECTED: 2,
    _S.APPROVED: 3, _S.SCHEDULED: 3, _S.QUEUED: 3, _S.DEPLOYING: 3, _S.VERIFYING: 4,
    _S.DEPLOYED: 5, _S.ROLLED_BACK: 5,
}  # fmt: skip
"""The index of each state's phase. Earlier phases are complete."""

_LOOK: Final = {
    _S.SUBMITTED: "running", _S.CHECKING: "running", _S.BLOCKED: "failed",
    _S.AWAITING_APPROVAL: "current", _S.REJECTED: "failed",
    _S.APPROVED: "waiting", _S.SCHEDULED: "waiting", _S.QUEUED: "waiting",
    _S.DEPLOYING: "running", _S.VERIFYING: "running",
    _S.FAILED: "failed", _S.ERRORED: "errored",
}  # fmt: skip

_STEP: Final = {
    StepState.PENDING: "waiting",
    StepState.RUNNING: "running",
    StepState.DONE: "done",
    StepState.FAILED: "failed",
    StepState.SKIPPED: "skipped",
}


@dataclass(frozen=True, kw_only=True)
class Phase:
    """A phase in ``components/phases.html``."""

    name: str
    state: str
    detail: str = ""


@dataclass(frozen=True, kw_only=True)
class Step:
    """A row in ``components/steps.html``."""

    name: str
    state: str
    detail: str = ""
    seconds: int | None = None


def phases_of(detail: Story) -> tuple[Phase, ...]:
    """Return all phases with their status."""
    state = ChangeRequestState(detail.change_request.state)
    current_index = _here(detail, state)
    captions = _details(detail)
    return tuple(
        Phase(name=name, state=_phase(position, current_index, state), detail=captions[position])
        for position, name in enumerate(_NAMES)
    )


def steps_of(detail: Story) -> list[Step]:
    """Return the steps of the latest deployment attempt."""
    deployment = detail.deployment
    return [_step(step, deployment) for step in detail.steps] if deployment else []


def entries_of(detail: Story) -> list[Entry]:
    """Return the timeline entries, oldest first."""
    may_read_log = detail.permissions.may(Permission.VIEW_AUDIT)
    return [
        entry_of(event, number=event.stream_seq, may_read_log=may_read_log)
        for event in detail.events
    ]


def said(detail: Story) -> str:
    """Return the status message for screen readers."""
    state = ChangeRequestState(detail.change_request.state).label
    running = next((step for step in detail.steps if step.state == StepState.RUNNING), None)
    return f"{state}: {running.title}" if running else state


def _here(detail: Story, state: ChangeRequestState) -> int:
    """Return the index of the current phase, or of the phase in which the request ended."""
    if state in _UNTIL:
        return _UNTIL[state]
    if detail.deployment is None:
        return 2 if detail.gates and not _holding(detail) else 1
    failed_verbs = [step.verb for step in detail.steps if step.state == StepState.FAILED]
    return 4 if StepVerb.VERIFY in failed_verbs else 3


def _phase(position: int, current_index: int, state: ChangeRequestState) -> str:
    if position < current_index:
        return "done"
    if position > current_index:
        return "waiting" if state in _LOOK and state not in _ENDED else "skipped"
    return _LOOK.get(state, "skipped")


_ENDED: Final = frozenset({_S.REJECTED, _S.FAILED, _S.ERRORED})


def _details(detail: Story) -> list[str]:
    request = detail.change_request
    failed_count = _holding(detail)
    checks = f"{failed_count} failed" if failed_count else f"{len(detail.gates)} passed"
    wait_labels = {
        _S.SCHEDULED: f"not before {in_words(request.not_before)}" if request.not_before else "",
        _S.QUEUED: "queued",
    }  # fmt: skip
    return [
        f"by {request.requested_by.display_name}",
        checks if detail.gates else "",
        signatures_in_words(detail) if detail.rules else "",
        wait_labels.get(ChangeRequestState(request.state), ""),
        "",
    ]


def _holding(detail: Story) -> int:
    return sum(not GateVerdict(result.outcome).lets_through for result in detail.gates)


def _step(step: DeploymentStep, deployment: Deployment) -> Step:
    state = _STEP[StepState(step.state)]
    if state == "failed" and deployment.state == DeploymentState.ERRORED:
        state = "errored"
    return Step(
        name=step.title,
        state=state,
        detail=step.sentence,
        seconds=_seconds(step),
    )


def _seconds(step: DeploymentStep) -> int | None:
    if step.started_at is None:
        return None
    end = step.finished_at or timezone.now()
    return max(0, int((end - step.started_at).total_seconds()))
