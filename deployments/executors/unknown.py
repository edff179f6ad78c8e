"""A placeholder for an executor kind that is stored in a target or statement but is not installed."""

from collections.abc import Mapping, Sequence
from typing import Any

from catalog.models import ArtifactVersion
from deployments.executors.port import Done, Executor, PermanentError, PlannedStep, Waits
from deployments.executors.work import Work
from deployments.models import Target
from releases.models import ChangeRequest


class UnknownExecutor(Executor):
    """Deploys nothing, and blocks change requests before they are approved."""

    help = ""
    position = 0
    longest_seconds = 0

    def __init__(self, kind: str) -> None:
        self.kind = self.title = kind
        self.adverb = f"by {kind}"
        self._message = (
            f"This version of Gatehouse has no executor {kind!r}. Edit the deployment target, or "
            "run a version that includes the executor."
        )

    def in_words(self, target: Target) -> str:
        return self.adverb

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        """Return only the kind and revision. The statement itself has the other fields."""
        return f"{self.adverb}, revision {signed['revision']}"

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Block every change request."""
        return [self._message]

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        return []

    def advance(self, work: Work) -> Done | Waits:
        raise PermanentError(self._message)
