"""Destinations that environments share. A higher layer finds them, through ``DESTINATION_SOURCE``."""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final, Protocol

from catalog.models import Environment
from catalog.protection.paths import intersect_paths
from common.hooks import Hook


@dataclass(frozen=True)
class Overlap:
    """A destination of ``environment`` that ``other`` has too. At least one of them is protected."""

    environment: Environment
    other: Environment
    key: tuple[str, str] = field(repr=False)
    description: str = field(compare=False)
    paths: frozenset[str] = frozenset()
    """The shared files and directories, if the destination has files."""

    def covers(self, overlap: Overlap) -> bool:
        """Return whether the given overlap is this one or a part of it."""
        return (self.environment, self.other, self.key) == (
            overlap.environment,
            overlap.other,
            overlap.key,
        ) and overlap.paths <= intersect_paths(overlap.paths, self.paths)


class DestinationSource(Protocol):
    """The module that knows the deployment targets and the model registries."""

    def find_overlaps(self, project_ids: Collection[int]) -> set[Overlap]:
        """Return the overlaps of the projects' environments with any other environment."""

    def drop_unused_claims(self, project_ids: Collection[int]) -> None:
        """Drop the unused defaults that would make two projects share a destination."""

    def refresh(self, environment: Environment) -> None:
        """Read again those destinations that depend on another system, if it responds quickly."""

    def record_reviewed(self, overlaps: Collection[Overlap]) -> None:
        """Remember that a second person has approved the overlaps."""

    def has_deployments(self, environment: Environment) -> bool:
        """Return whether a deployment to the environment was ever started."""

    def describe_report_only_obstacle(self, environment: Environment) -> str:
        """Return a clause on why the target rules out report-only mode, or an empty string."""


DESTINATION_SOURCE: Final = Hook[DestinationSource]("environment destinations")
