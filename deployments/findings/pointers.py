"""Compare the pointers of a polled target with the approved versions."""

from collections.abc import Iterator, Mapping

from django.utils import timezone

from catalog.models import Environment
from deployments.executors.port import Pointer, PointerState
from deployments.findings.base import DetectedProblem
from deployments.findings.kinds import drift, not_running, unapproved_image
from deployments.findings.leftovers import LeftoverAttribution
from deployments.findings.pending import Detection
from deployments.live_state.deployed_state import DeployedArtifact


def detect_pointer_problems(
    environment: Environment,
    states: Mapping[Pointer, PointerState],
    approved: Mapping[str, DeployedArtifact],
) -> Iterator[Detection]:
    """Yield at most one problem for each pointer, with the finding kinds that a cluster has."""
    detected = list(_compare_pointers(states, approved))
    if not any(problem.unapproved for _, problem in detected):
        return iter(detected)
    leftovers = LeftoverAttribution(environment, approved, timezone.now())
    return ((kind, leftovers.attribute(problem)) for kind, problem in detected)


def _compare_pointers(
    states: Mapping[Pointer, PointerState], approved: Mapping[str, DeployedArtifact]
) -> Iterator[Detection]:
    for pointer, state in states.items():
        version = approved.get(pointer.artifact)
        if version is None:
            if not state.value:
                continue
            kind = unapproved_image.KIND
            yield (
                kind,
                _build_problem(
                    pointer, state, None, "No change request has deployed it, or it was retired."
                ),
            )
            continue
        expected = f"The approved version is {version.display_name} {version.version} (CR-{version.number})."
        if not state.value:
            yield not_running.KIND, _build_problem(pointer, state, version, expected)
        elif not _points_to(state, version):
            detail = f"It was changed outside Gatehouse. {expected}"
            yield drift.KIND, _build_problem(pointer, state, version, detail)
        elif state.error:
            yield not_running.KIND, _build_problem(pointer, state, version, state.error)


def _points_to(state: PointerState, version: DeployedArtifact) -> bool:
    return state.digest == version.digest and state.version in {"", version.version}


def _build_problem(
    pointer: Pointer, state: PointerState, approved: DeployedArtifact | None, detail: str
) -> DetectedProblem:
    name = approved.display_name if approved else pointer.artifact
    location = pointer.location.replace(f" {pointer.artifact}@", f" {name}@")
    is_unapproved = state.value and not (approved and _points_to(state, approved))
    return DetectedProblem(
        pointer.location,
        f"{location} points to {state.label}. {detail}",
        {
            "value": state.value,
            "version": state.version,
            "approved": approved.digest if approved else "",
        },
        artifact=pointer.artifact,
        unapproved=frozenset([state.digest or state.value] if is_unapproved else []),
    )
