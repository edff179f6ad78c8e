"""Versions that a person registered. Every field of such a version is that person's claim."""

from collections.abc import Iterable
from typing import NamedTuple

from catalog.models import ArtifactVersion, User
from releases.contents.version_changes import VersionChange


class Claim(NamedTuple):
    """A version, and the person who registered it or issued the unconfirmed credential that did."""

    version: ArtifactVersion
    person: User

    @property
    def method(self) -> str:
        is_direct = self.version.registered_by_id == self.person.pk
        return "manually" if is_direct else "with an unconfirmed credential"


def get_new_versions(steps: Iterable[VersionChange]) -> list[ArtifactVersion]:
    """Return the versions that are not deployed yet, including new labels of a deployed digest."""
    return [
        step.to
        for step in steps
        if {step.deployed_id, *(row.version.pk for row in step.present)} != {step.to.pk}
    ]
