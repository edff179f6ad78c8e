"""The commits that a change adds besides those that its versions list."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from catalog.models import ArtifactVersion
from releases.contents.author_credits import AuthorCredit, Part


class FurtherCommits(NamedTuple):
    """The commits of the deployment scripts, or those outside an item's source paths.

    Attributes:
        name: of the part, as the list of commits shows it.
        versions: those that have the commits.
        gap: why an author may be missing, unless the Git provider shows the range.
    """

    part: Part
    name: str
    versions: Sequence[ArtifactVersion] = ()
    commits: Sequence[Mapping[str, Any]] = ()
    credits: Sequence[AuthorCredit] = ()
    gap: str = ""

    @property
    def repository(self) -> str:
        return next((version.repository for version in self.versions), "")
