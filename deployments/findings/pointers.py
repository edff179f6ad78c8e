"""Compare the pointers of a polled target with the approved versions."""

from collections.abc import Iterator, Mapping

from deployments.executors.port import Pointer, PointerState
from deployments.findings.base import DetectedProblem
from deployments.findings.kinds import drift, not_running, unapproved_image
from deployments.findings.pending import Detection
from deployments.live_state.deployed_versions import DeployedArtifact


def detect_pointer_problems(
    states: Mapping[Pointer, PointerState], approved: Mapping[str, DeployedArtifact]
) -> Iterator[Detection]:
    """Yield at most one problem for each pointer, with the finding kinds that a cluster has."""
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
        elif state.digest != version.digest or state.version not in {"", version.version}:
            detail = f"It was changed outside Gatehouse. {expected}"
            yield drift.KIND, _build_problem(pointer, state, version, detail)
        elif state.error:
            yield not_running.KIND, _build_problem(pointer, state, version, state.error)


def _build_problem(
    pointer: Pointer, state: PointerState, approved: DeployedArtifact | None, detail: str
) -> DetectedProblem:
    name = approved.display_name if approved else pointer.artifact
    location = pointer.location.replace(f" {pointer.artifact}@", f" {name}@")
    return DetectedProblem(
        pointer.location,
        f"{location} points to {state.label}. {detail}",
        {
            "value": state.value,
            "version": state.version,
            "approved": approved.digest if approved else "",
        },
        artifact=pointer.artifact,
    )
