"""The base class for executors that deploy by moving a pointer, such as an alias or an endpoint.

A subclass says how to read and move its pointers. ``pointer_steps`` turns that into a resumable
deployment with a rollback, and ``observe`` feeds the snapshots and findings that a cluster has.

Methods that call the outside system raise ``TransientError`` if it does not answer, and
``PermanentError`` if it refuses.
"""

from abc import abstractmethod
from collections.abc import Mapping, Sequence

from catalog.models import ArtifactVersion
from deployments.executors import pointer_steps
from deployments.executors.port import (
    Done,
    Executor,
    PlannedStep,
    Pointer,
    PointerState,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, Target
from releases.models import ChangeRequest


class PointerExecutor(Executor):
    """Deploys in this order: prepare every version, move every pointer, read each back.

    A pointer that someone else moves during the deployment fails it, and is not moved back.

    Attributes:
        deployed_kinds: the artifact kinds that cannot be in a release without a pointer. Others
            are shown as not applied.
        undeployable_hint: the next step for such an artifact.
        can_move_while_pending: whether a rollback can start before a change has settled.
    """

    compares_digests = True
    is_polled = True
    longest_seconds = 3600
    deployed_kinds: Sequence[str] = ("image", "model", "prompt")
    undeployable_hint = "Remove it from the release, or change the deployment target."
    restores_itself = True
    can_move_while_pending = False

    # Required

    @abstractmethod
    def get_pointers(self, target: Target) -> Sequence[Pointer]:
        """Return the target's pointers, at most one for each artifact. Makes no external calls."""

    @abstractmethod
    def read(self, target: Target, pointer: Pointer) -> PointerState:
        """Return what the pointer refers to now, without side effects."""

    @abstractmethod
    def prepare(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> str:
        """Check the version's content, and return the ``PointerState.value`` that deploys it.

        It may create what the pointer will refer to, idempotently, and may call ``work.suspend``.
        """

    @abstractmethod
    def move(self, work: Work, pointer: Pointer, value: str, current: PointerState) -> None:
        """Point at ``value``, without waiting. In a rollback, an empty value removes the pointer.

        Args:
            current: read just before, for a system that can compare and set.
        """

    # Optional

    def verify(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> None:
        """Run further checks after the pointer was read back with the version's digest."""

    def recognize_move(self, state: PointerState, origin: str, value: str) -> PointerState | None:
        """Return a pending state with ``value``, if ``state`` is a stage of a move from ``origin``.

        For a system that does not report what a pointer is changing to.
        """
        return None

    def observe(self, target: Target) -> Mapping[Pointer, PointerState]:
        """Read every pointer."""
        return {pointer: self.read(target, pointer) for pointer in self.get_pointers(target)}

    # The executor interface

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Reject a release with an image, model or prompt that the target cannot deploy."""
        artifacts = {pointer.artifact for pointer in self.get_pointers(target)}
        others = [
            version.artifact for version in versions if version.artifact.name not in artifacts
        ]
        rejected = [artifact for artifact in others if artifact.kind in self.deployed_kinds]
        return [
            f"The target ({self.in_words(target)}) cannot deploy {artifact.name}. "
            f"{self.undeployable_hint}"
            for artifact in rejected or (others if len(others) == len(versions) else [])
        ]

    def find_written(self, versions: Sequence[ArtifactVersion], target: Target) -> set[str]:
        """Return the artifacts with a pointer, and those that the release only refers to."""
        referenced = pointer_steps.find_referenced(versions)
        return referenced | {pointer.artifact for pointer in self.get_pointers(target)}

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        return pointer_steps.plan_steps(self.get_pointers(target), change_request)

    def advance(self, work: Work) -> Done:
        return Done(pointer_steps.deploy(self, work))

    def put_back(self, work: Work) -> list[str]:
        return pointer_steps.roll_back(self, work)
