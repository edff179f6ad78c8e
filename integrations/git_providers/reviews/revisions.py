"""Recognize rebases and branch updates that leave a pull request's diff the same."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import ResourceNotFound
from integrations.git_providers.commit_ranges import COMMIT_ID
from integrations.git_providers.reviews.changes import ChangeComparer
from integrations.git_providers.reviews.reader import (
    IncompleteData,
    Push,
    Review,
    ReviewReader,
    Revision,
)
from releases.contents.code_reviews import ReviewProblem


class RevisionComparer:
    """Compares the revisions of one pull request. ``target`` is its target branch before the merge."""

    def __init__(self, reader: ReviewReader, changes: ChangeComparer, target: str) -> None:
        self._reader, self._changes, self._target = reader, changes, target

    def check_review(self, review: Review, head: str) -> Review:
        """Add a problem if the approved diff is not the final one."""
        for revisions, problem in (
            (review.approved, ReviewProblem.CHANGED_AFTER_APPROVAL),
            (review.possibly_approved, ReviewProblem.APPROVAL_TIME_UNKNOWN),
        ):
            if not (review.problem or all(self._is_same(row, Revision(head)) for row in revisions)):
                return replace(review, problem=problem)
        return review

    def is_update(self, push: Push) -> bool:
        """Each commit must stay the same too, because any of them can be released."""
        with suppress(IncompleteData, ResourceNotFound):
            old, new = self.fetch_commits(push.before), self.fetch_commits(push.after)
            added = [
                row
                for row in new
                if row not in old and not (row.parents[1:] and row.id == push.after)
            ]
            removed = [row for row in old if row not in new and not row.parents[1:]]
            return (
                len(added) == len(removed)
                and all(
                    self._changes.fetch_patch(copy.id) == self._changes.fetch_patch(original.id)
                    for copy, original in zip(added, removed, strict=True)
                )
                and self._is_same(Revision(push.before), Revision(push.after))
            )
        return False

    def starts_over(self, push: Push) -> bool:
        """Return whether the push builds on no earlier work on its branch."""
        with suppress(IncompleteData, ResourceNotFound):
            return all(row.id != push.before for row in self.fetch_commits(push.after))
        return False

    def fetch_commits(self, head: str) -> Sequence[ProviderCommit]:
        """Return the commits that the pull request had at this head."""
        if not COMMIT_ID.fullmatch(head):
            raise IncompleteData
        added = self._reader.fetch_range(self._target, head)
        if added.count > len(added.commits):
            raise IncompleteData
        return added.commits

    def _is_same(self, ours: Revision, theirs: Revision) -> bool:
        with suppress(IncompleteData, ResourceNotFound):
            return self._changes.has_same_diff(self._add_base(ours), self._add_base(theirs))
        return False

    def _add_base(self, revision: Revision) -> Revision:
        if revision.base:
            return revision
        commits = self.fetch_commits(revision.head)
        own = {row.id for row in commits}
        parents = dict.fromkeys(pk for row in commits for pk in row.parents if pk not in own)
        for base in parents:
            if not any(self._reader.fetch_range(base, pk).count for pk in parents if pk != base):
                return revision._replace(base=base)
        raise IncompleteData
