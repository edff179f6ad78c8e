"""The commit ranges of a change, and what the Git provider has shown about them."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

from catalog.artifacts.source_paths import covers, get_paths
from catalog.models import ArtifactVersion, Project
from common.hooks import Hook
from releases.contents.author_credits import Part
from releases.contents.code_reviews import Merge, ReviewProblem


class SourceRange(NamedTuple):
    """The commits after ``base`` up to ``head``. If both are the same, it is that one commit.

    Attributes:
        subject: names it in messages.
        version: the version whose source paths apply. For the values, any version of the release.
        repositories: the reported URL, then that of the deployed version.
        has_all_paths: whether commits outside the source paths count.
        only: if set, only the merges with one of these commits count.
        is_start: whether it is the commit that a history starts with. Creating a repository logs no push.
    """

    part: Part
    subject: str
    version: ArtifactVersion
    repositories: tuple[str, ...]
    base: str
    head: str
    has_all_paths: bool = False
    only: Collection[str] = ()
    is_start: bool = False


class MergedRange(NamedTuple):
    """The pull requests and direct pushes of a range, as a worker has stored them.

    Attributes:
        problem: why they may not be all.
        lookup: what the worker has yet to read.
        is_confirmed: whether the repository may clear someone. Any repository can add an author.
    """

    problem: ReviewProblem | None
    merges: Sequence[Merge] = ()
    lookup: Mapping[str, Any] | None = None
    is_confirmed: bool = False
    connected_at: datetime | None = None


MergedRangeLoader = Callable[[Project, Sequence[SourceRange]], Iterable[MergedRange]]
MERGED_RANGES: Final = Hook[MergedRangeLoader]("merged ranges")


def affects_artifact(merge: Merge, version: ArtifactVersion, project: Project) -> bool:
    """The paths that CI reports can only add to the project's."""
    if merge.files is None:
        return True
    settings = (get_paths(project.source_paths, version.artifact.name), version.source_paths)
    if _has_file_in(merge.files, project.pipeline_files):
        return True
    return any(not paths or _has_file_in(merge.files, paths) for paths in settings)


def _has_file_in(files: Sequence[str], paths: Sequence[str]) -> bool:
    return any(covers(paths, [file]) or covers([file], [path]) for file in files for path in paths)
