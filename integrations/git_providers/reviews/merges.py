"""Find the pull request that moved a branch to a commit, and check that nothing else came with it."""

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Final

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import ResourceNotFound
from integrations.git_providers.reviews.patches import (
    FileChange,
    Patch,
    count_net_lines,
    is_part_of,
)
from integrations.git_providers.reviews.people import fetch_people
from integrations.git_providers.reviews.reader import IncompleteData, PullRequest, ReviewReader
from releases.contents.code_reviews import Merge, ReviewProblem

_MAX_BLOBS: Final = 50
"""How many files of one diff are compared by hash, at two requests each."""


class MergeFinder:
    """Explains the commits of one range."""

    def __init__(
        self, reader: ReviewReader, base: str, commits: Mapping[str, ProviderCommit]
    ) -> None:
        self._reader, self._base, self._commits = reader, base, commits
        self._fetch_patch = cache(reader.fetch_commit_patch)

    def find(self, commit: str) -> Merge:
        merge = Merge(commit, self._get_parent(commit), problem=ReviewProblem.DIRECT_PUSH)
        try:
            pulls = self._reader.fetch_pull_requests(commit)
            for pull in sorted(pulls, key=lambda pull: pull.merged_at):
                if pull.merge_commit in {commit, ""}:
                    merge = self._check(commit, pull)
                    if not merge.problem:
                        return merge
            merge.files = sorted(self._fetch_patch(commit)) if merge.previous else None
        except IncompleteData:
            merge.problem = ReviewProblem.TRUNCATED
        return merge

    def _check(self, commit: str, pull: PullRequest) -> Merge:
        url = pull.url if pull.url.startswith(("https://", "http://")) else ""
        merge = Merge(commit, self._get_parent(commit), number=pull.number, url=url)
        originals = self._reader.fetch_commits(pull)
        if not originals:
            raise IncompleteData
        head, reviewed = originals[0].id, self._reader.fetch_pull_patch(pull)
        if commit == head:
            merge.previous = self._find_fast_forward_start(originals)
            if not merge.previous:
                merge.problem = ReviewProblem.DIVERGED
                return merge
        elif originals[1:] and (rebased := self._find_rebased(commit, originals, reviewed)):
            merge.previous = self._get_parent(rebased[-1])
        elif not self._applies(commit, reviewed, head):
            merge.problem = ReviewProblem.CONTENT_DIFFERS
            return merge
        merge.files = sorted(reviewed)
        merge.commits = sorted(self._get_ancestors(commit) - self._get_ancestors(merge.previous))
        merge.authors, merge.reviews, merge.has_agent_commit = fetch_people(
            self._reader, pull, originals
        )
        return merge

    def _applies(self, commit: str, expected: Patch, source: str) -> bool:
        """Return whether the commit makes the expected change, which led to ``source``."""
        actual = self._fetch_patch(commit)
        if not all(
            path in expected and is_part_of(actual[path], expected[path]) for path in actual
        ):
            return False
        # A file is binary, or the branch had a part of its change already.
        unclear = [
            path
            for path, change in expected.items()
            if not change.lines or actual.get(path, FileChange()) != change
        ]
        if not all(self._has_same_file(path, commit, source) for path in unclear[:_MAX_BLOBS]):
            return False
        if unclear[_MAX_BLOBS:]:
            raise IncompleteData
        return True

    def _has_same_file(self, path: str, *commits: str) -> bool:
        try:
            ours, theirs = (self._reader.fetch_blob_id(commit, path) for commit in commits)
        except ResourceNotFound:
            return False
        return bool(ours) and ours == theirs

    def _find_rebased(
        self, commit: str, originals: Sequence[ProviderCommit], reviewed: Patch
    ) -> list[str]:
        """Return the copies of the pull request's commits that end at ``commit``, newest first."""
        copies = []
        for original in (row for row in originals if not row.parents[1:]):
            if commit not in self._commits or not self._applies(
                commit, self._fetch_patch(original.id), original.id
            ):
                return []
            copies.append(commit)
            commit = self._get_parent(commit)
        # A rebase drops merge commits, and one of them may have hidden a change from the reviewer.
        if len(copies) < len(originals) and count_net_lines(
            map(self._fetch_patch, copies)
        ) != count_net_lines([reviewed]):
            return []
        return copies

    def _find_fast_forward_start(self, originals: Sequence[ProviderCommit]) -> str:
        """Return the newest commit that the pull request builds on; empty if it is outside the range."""
        own = {row.id for row in originals}
        parents = {
            parent for pk in own & self._commits.keys() for parent in self._commits[pk].parents
        }
        start = max(
            sorted(parents - own),
            key=lambda pk: (len(self._get_ancestors(pk)), pk == self._base),
            default="",
        )
        added = self._get_ancestors(originals[0].id) - self._get_ancestors(start)
        return start if added <= own and (start == self._base or start in self._commits) else ""

    def _get_parent(self, commit: str) -> str:
        return next(iter(self._commits[commit].parents), "")

    def _get_ancestors(self, commit: str) -> set[str]:
        """Return the commit and its ancestors within the range."""
        ancestors, queue = set(), [commit]
        while queue:
            if (pk := queue.pop()) in self._commits and pk not in ancestors:
                ancestors.add(pk)
                queue += self._commits[pk].parents
        return ancestors
