"""Ask the Git provider who is behind one commit. Nothing is stored."""

from collections.abc import Iterator, Sequence
from typing import Final

import structlog

from integrations.git_providers.base import get_text_field
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.commit_ranges import COMMIT_ID
from integrations.git_providers.models import Repository
from integrations.git_providers.reviews.merges import MergeFinder, add_pushers
from integrations.git_providers.reviews.pushes import fetch_descendants
from integrations.git_providers.reviews.reader import (
    READ_ERRORS,
    IncompleteData,
    PullRequest,
    ReviewReader,
)
from integrations.git_providers.reviews.registry import READERS
from releases.contents.code_reviews import CommitOrigin, Merge

_MAX_DESCENDANTS: Final = 30
_ERRORS: Final = (IncompleteData, *READ_ERRORS)

log = structlog.get_logger(__name__)


def fetch_commit_origin(
    repository: Repository, client: RepositoryClient, commit: str
) -> CommitOrigin | None:
    """Ask the Git provider who wrote and who merged a commit.

    Returns None unless the provider shows who pushed the content. It can take seconds to log a push.

    Raises:
        TransientError: the provider is unavailable, or rejects the token.
    """
    if not COMMIT_ID.fullmatch(commit):
        return None
    try:
        default = repository.default_branch or get_text_field(client.get(), "default_branch")
        branches = [name for name in dict.fromkeys([default, *repository.branches]) if name]
        merge = _find_merge(READERS[repository.forge](client), commit, branches)
    except _ERRORS as error:
        log.warning("origin_unreadable", repository=str(repository), why=repr(error))
        return None
    writers = [
        {key: row[key] for key in ("login", "email") if row.get(key)} for row in merge.authors
    ]
    return CommitOrigin(writers, merge.merged_by) if merge.has_known_pushers else None


def _find_merge(reader: ReviewReader, commit: str, branches: Sequence[str]) -> Merge:
    for pull in _find_candidates(reader, commit, branches):
        originals = [row.id for row in reader.fetch_commits(pull)]
        base = head = pull.merge_commit or (pull.head if commit in originals else commit)
        for _ in originals:
            base = next(iter(reader.fetch_commit(base).parents), base)
        commits = {row.id: row for row in reader.fetch_range(base, head).commits}
        if commit in {head, *commits, *originals}:
            merge = MergeFinder(reader, base, commits, branches).find(head)
            if commit in {head, *merge.commits, *originals}:
                return merge
    merge = Merge(commit, "")
    add_pushers(merge, reader, reader.fetch_commit(commit), branches)
    return merge


def _find_candidates(
    reader: ReviewReader, commit: str, branches: Sequence[str]
) -> Iterator[PullRequest]:
    """Gitea links a pull request only to the last commit of its merge, so try the next merge too."""
    yield from sorted(reader.fetch_pull_requests(commit), key=lambda pull: pull.merged_at)
    for branch in branches:
        later = fetch_descendants(reader, commit, branch)[1:_MAX_DESCENDANTS]
        yield from next(filter(None, map(reader.fetch_pull_requests, later)), ())
