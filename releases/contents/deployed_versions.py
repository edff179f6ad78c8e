"""The versions deployed in an environment, now and in the past."""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from datetime import datetime
from typing import Final, Protocol

from catalog.models import ArtifactVersion
from common.hooks import Hook


@dataclass(frozen=True, kw_only=True)
class DeployedVersion:
    """A version deployed to an environment, and the change request that deployed it."""

    environment_id: int
    version: ArtifactVersion
    """Loaded with its artifact."""
    release: str
    number: int
    """The change request's number."""
    since: datetime | None
    is_certain: bool = True
    """False if the deployment ended in an unknown state, so this or the previous version may be live."""
    was_applied: bool = True
    """False for a file that was approved, but that the target does not apply."""
    report_only: bool = False


@dataclass(frozen=True, kw_only=True)
class DeployedTimeSpan:
    """When an artifact's digest was live in an environment; open-ended if it still is."""

    environment_id: int
    artifact_id: int
    began: datetime
    ended: datetime | None


class DeployedVersionsProvider(Protocol):
    """The module that knows the deployment history."""

    def present_in(
        self, environments: Collection[int], artifacts: Collection[int], *, before: int | None
    ) -> list[DeployedVersion]: ...

    def spans_in(
        self, environments: Collection[int], versions: Collection[ArtifactVersion]
    ) -> list[DeployedTimeSpan]: ...


DEPLOYED_VERSIONS: Final = Hook[DeployedVersionsProvider]("deployed versions", setting="DEPLOYED")
RolloutFinder = Callable[[Collection[int], ArtifactVersion], dict[int, datetime]]
ROLLOUTS: Final = Hook[RolloutFinder]("rollouts")


def present_in(
    environments: Collection[int], artifacts: Collection[int], *, before: int | None = None
) -> list[DeployedVersion]:
    """Return the last deployed version per environment and artifact; one query.

    Later deployments with an unknown result are included.

    Args:
        before: a deployment ID; return the state before that deployment.
    """
    if not environments or not artifacts:
        return []
    return DEPLOYED_VERSIONS.load().present_in(environments, artifacts, before=before)


def spans_in(
    environments: Collection[int], versions: Collection[ArtifactVersion]
) -> list[DeployedTimeSpan]:
    """Return when the digests of these versions were live, oldest first; one query."""
    if not environments or not versions:
        return []
    return DEPLOYED_VERSIONS.load().spans_in(environments, versions)


def rollouts_in(environments: Collection[int], version: ArtifactVersion) -> dict[int, datetime]:
    """Return when the first deployment of the version's digest started, by environment; one query."""
    return ROLLOUTS.load()(environments, version) if environments else {}
