"""Explain every commit of a range by a pull request or a direct push, and store the result."""

import time
from contextlib import suppress
from dataclasses import replace

from django.utils import timezone

from integrations.git_providers.base import CommitRange, ProviderCommit
from integrations.git_providers.client import RepositoryClient, ResourceNotFound
from integrations.git_providers.models import RETRY_INTERVAL, MergeRecord, ReviewLookup
from integrations.git_providers.reviews.merges import MergeFinder
from integrations.git_providers.reviews.reader import ReviewReader
from integrations.git_providers.reviews.registry import READERS
from releases.contents.code_reviews import Merge, ReviewProblem


class RangeReader:
    """Fills one lookup, which the caller saves.

    A provider can take a moment to link a commit to its pull request, and to log a push. A merge with a
    problem is therefore read twice. While its request ``is_recent``, every poll looks for missing pushes.
    """

    def __init__(
        self,
        lookup: ReviewLookup,
        client: RepositoryClient,
        version_id: int,
        deadline: float,
        *,
        is_recent: bool,
    ) -> None:
        self._lookup, self._repository = lookup, lookup.repository
        self._reader = READERS[self._repository.forge](client)
        self._version_id, self._deadline, self._is_recent = version_id, deadline, is_recent
        self._records: dict[str, MergeRecord] = {}

    @property
    def is_due(self) -> bool:
        lookup = self._lookup
        if not lookup.pk or lookup.side_commits is None or _is_old(lookup):
            return True
        records = self._repository.merges.filter(commit__in=lookup.commits + lookup.side_commits)
        return any(self._awaits_log(row.merge) for row in records.filter(is_final=False))

    def read(self) -> None:
        """Raise ``TimeoutError`` at the deadline."""
        lookup = self._lookup
        lookup.commits, lookup.side_commits, lookup.problem, lookup.is_final = [], [], "", True
        base, added = self._fetch_commits()
        commits = {commit.id: commit for commit in added.commits}
        if added.count > len(commits) or not commits:
            lookup.problem = ReviewProblem.TRUNCATED if added.count else ReviewProblem.NO_COMMITS
            return
        finder = MergeFinder(self._reader, base, commits, self._repository.branches)
        records = self._repository.merges.filter(commit__in=commits)
        self._records = {row.commit: row for row in records}
        if self._follow_branch(finder, commits) != base:
            lookup.problem = ReviewProblem.DIVERGED
        lookup.side_commits = self._read_remaining(finder, commits)

    def _fetch_commits(self) -> tuple[str, CommitRange]:
        lookup = self._lookup
        if lookup.base != lookup.head:
            return lookup.base, self._reader.fetch_range(lookup.base, lookup.head)
        commit = self._reader.fetch_commit(lookup.head)
        return next(iter(commit.parents), ""), CommitRange([commit], 1)

    def _follow_branch(self, finder: MergeFinder, commits: dict[str, ProviderCommit]) -> str:
        """Go back from the head, one merge at a time. Return the commit at which it leaves the range."""
        commit, is_reached = self._lookup.head, False
        while commit in commits and commit not in self._lookup.commits:
            record = self._read_merge(finder, commit)
            if not is_reached or record.merge.branches is None:
                _add_branches(record, self._reader, search=not is_reached)
                is_reached |= self._repository.is_on_release_branch(record.merge)
            self._lookup.commits.append(commit)
            commit = record.data["previous"]
        return commit

    def _read_remaining(self, finder: MergeFinder, commits: dict[str, ProviderCommit]) -> list[str]:
        """Read what local merges brought in. A commit comes before its parents."""
        remaining, side_commits = dict(commits), list[str]()
        merges = [self._records[commit].merge for commit in self._lookup.commits]
        while True:
            for explained in (pk for merge in merges for pk in (merge.commit, *merge.commits)):
                remaining.pop(explained, None)
            if not remaining:
                return side_commits
            parents = {parent for row in remaining.values() for parent in row.parents}
            side_commits.append(min(remaining, key=parents.__contains__))
            merges = [self._read_merge(finder, side_commits[-1]).merge]

    def _read_merge(self, finder: MergeFinder, commit: str) -> MergeRecord:
        record = self._records.get(commit)
        if record is None or self._needs_reading(record):
            if time.monotonic() > self._deadline:
                raise TimeoutError
            merge = finder.find(commit)
            is_final = (not merge.problem or record is not None) and not self._awaits_log(merge)
            record = record or MergeRecord(repository=self._repository, commit=commit)
            record.merge, record.is_final, record.version_id = merge, is_final, self._version_id
            record.save()
            self._records[commit] = record
        self._lookup.is_final &= record.is_final
        return record

    def _needs_reading(self, record: MergeRecord) -> bool:
        # Version 0.5.0 stored no details, and rejected some approvals that now count.
        if not record.details and all(review["problem"] for review in record.data["reviews"]):
            return True
        # A shorter range may have started in the middle of the pull request.
        may_be_cut_off = {ReviewProblem.CONTENT_DIFFERS, ReviewProblem.DIVERGED}
        if not self._lookup.pk and record.data["problem"] in may_be_cut_off:
            return True
        return not record.is_final and (self._awaits_log(record.merge) or _is_old(record))

    def _awaits_log(self, merge: Merge) -> bool:
        """A reviewed pull request is older than the log's delay."""
        return self._is_recent and not (merge.has_known_pushers or merge.reviews)


def _is_old(row: ReviewLookup | MergeRecord) -> bool:
    return row.read_at <= timezone.now() - RETRY_INTERVAL


def _add_branches(record: MergeRecord, reader: ReviewReader, *, search: bool) -> None:
    """A commit can reach a release branch after it was merged into another one."""
    merge, repository = record.merge, record.repository
    branches = list(merge.branches or ())
    if search and not repository.is_on_release_branch(merge):
        for name in repository.branches:
            with suppress(ResourceNotFound):
                head = reader.fetch_branch_head(name)
                if head == merge.commit or (
                    head and not reader.fetch_range(head, merge.commit).count
                ):
                    branches.append(name)
    if branches != merge.branches:
        record.merge = replace(merge, branches=branches)
        record.save(update_fields=["details"])
