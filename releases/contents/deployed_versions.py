"""The versions deployed in an environment, now and in the past; provided by ``settings.DEPLOYED``."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime
from importlib import import_module
from typing import Protocol, cast

from django.conf import settings

from catalog.models import ArtifactVersion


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


@dataclass(frozen=True, kw_only=True)
class DeployedTimeSpan:
    """When an artifact's digest was live in an environment; open-ended if it still is."""

    environment_id: int
    artifact_id: int
    began: datetime
    ended: datetime | None


class _DeployedVersionsProvider(Protocol):
    """The interface of the module named by ``settings.DEPLOYED``."""

    def present_in(
        self, environments: Collection[int], artifacts: Collection[int], *, before: int | None
    ) -> list[DeployedVersion]: ...

    def spans_in(
        self, environments: Collection[int], versions: Collection[ArtifactVersion]
    ) -> list[DeployedTimeSpan]: ...


def _get_provider() -> _DeployedVersionsProvider:
    return cast("_DeployedVersionsProvider", import_module(settings.DEPLOYED))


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
    return _get_provider().present_in(environments, artifacts, before=before)


def spans_in(
    environments: Collection[int], versions: Collection[ArtifactVersion]
) -> list[DeployedTimeSpan]:
    """Return when the digests of these versions were live, oldest first; one query."""
    return _get_provider().spans_in(environments, versions) if environments and versions else []
