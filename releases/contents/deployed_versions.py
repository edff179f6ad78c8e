"""The deployed versions that rules compare with. The setting ``DEPLOYED`` can replace their source."""

from collections.abc import Collection, Iterable
from typing import Final, Protocol

from catalog.models import ArtifactVersion
from common.hooks import Hook
from releases.models import AttemptOutcome
from releases.state_history.reader import DeployedTimeSpan, DeployedVersion

__all__ = [
    "DeployedTimeSpan",
    "DeployedVersion",
    "find_possible_versions",
    "present_in",
    "spans_in",
]


class DeployedVersionsProvider(Protocol):
    """The module that knows the deployment history."""

    def present_in(
        self, environments: Collection[int], artifacts: Collection[int], *, before: int | None
    ) -> list[DeployedVersion]: ...

    def spans_in(
        self, environments: Collection[int], versions: Collection[ArtifactVersion]
    ) -> list[DeployedTimeSpan]: ...


DEPLOYED_VERSIONS: Final = Hook[DeployedVersionsProvider]("deployed versions", setting="DEPLOYED")


def find_possible_versions(
    environments: Collection[int], artifacts: Collection[int], *, before: int | None = None
) -> list[DeployedVersion]:
    """Return the last deployed versions, and the attempts that may have replaced them; one query.

    Args:
        before: a deployment ID; return the state before that deployment.
    """
    if not environments or not artifacts:
        return []
    return DEPLOYED_VERSIONS.load().present_in(environments, artifacts, before=before)


def present_in(
    environments: Collection[int], artifacts: Collection[int], *, before: int | None = None
) -> list[DeployedVersion]:
    """Like ``find_possible_versions``, but return only the versions that a change starts from."""
    return select_starting_versions(find_possible_versions(environments, artifacts, before=before))


def select_starting_versions(versions: Iterable[DeployedVersion]) -> list[DeployedVersion]:
    """Keep the last deployed versions, and the attempts that may have succeeded unnoticed.

    A failed attempt is no starting point, so the change still has all of its commits and authors. After
    a running one, the change is evaluated again.
    """
    ignored = {AttemptOutcome.FAILED, AttemptOutcome.RUNNING}
    return [row for row in versions if row.outcome not in ignored]


def spans_in(
    environments: Collection[int], versions: Collection[ArtifactVersion]
) -> list[DeployedTimeSpan]:
    """Return when the digests of these versions were live, oldest first; one query."""
    if not environments or not versions:
        return []
    return DEPLOYED_VERSIONS.load().spans_in(environments, versions)
