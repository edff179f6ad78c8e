"""Recognize the commits that Gatehouse made itself, by the hashes that its deployments recorded."""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final

from catalog.artifacts.authors import has_own_name
from catalog.artifacts.commits import get_commit_people
from common.hooks import Hook

RecordedCommitFinder = Callable[[Collection[str]], set[str]]
RECORDED_COMMITS: Final = Hook[RecordedCommitFinder]("recorded commits")


def find_own_commits(commits: Iterable[Mapping[str, Any]]) -> set[str]:
    """Return the IDs of Gatehouse's commits; one query if any commit has its name."""
    ids = {row["id"] for row in commits if any(map(has_own_name, get_commit_people(row)))}
    return RECORDED_COMMITS.load()(ids) if ids else set()
