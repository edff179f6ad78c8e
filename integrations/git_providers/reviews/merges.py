"""Find the pull request that moved a branch to a commit, and check that nothing else came with it."""

from collections.abc import Mapping, Sequence

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import ResourceNotFound
from integrations.git_providers.reviews.changes import ChangeComparer
from integrations.git_providers.reviews.patches import Patch
from integrations.git_providers.reviews.people import add_people, get_commit_people
from integrations.git_providers.reviews.pushes import fetch_commit_pushes, find_ancestors
from integrations.git_providers.reviews.reader import (
    IncompleteData,
    PullRequest,
    Push,
    ReviewReader,
)
from integrations.git_providers.reviews.revisions import RevisionComparer
from releases.contents.code_reviews import Merge, ReviewProblem


class MergeFinder:
    """Explains the commits of one range."""

    def __init__(
        self,
        reader: ReviewReader,
        base: str,
        commits: Mapping[str, ProviderCommit],
        branches: Sequence[str],
    ) -> None:
        self._reader, self._base, self._commits, self._branches = reader, base, commits, branches
        self._parents = {pk: row.parents for pk, row in commits.items()}
        self._changes = ChangeComparer(reader)

    def find(self, commit: str) -> Merge:
        merge = Merge(commit, self._get_parent(commit), problem=ReviewProblem.DIRECT_PUSH)
        try:
            pulls = self._reader.fetch_pull_requests(commit)
            for pull in sorted(pulls, key=lambda pull: pull.merged_at):
                if pull.merge_commit in {commit, ""}:
                    merge = self._check(commit, pull)
                    if not merge.problem:
                        return merge
            merge.files = sorted(self._changes.fetch_patch(commit)) if merge.previous else None
        except IncompleteData:
            merge.problem = ReviewProblem.TRUNCATED
        if merge.problem == ReviewProblem.DIRECT_PUSH:
            add_pushers(merge, self._reader, self._commits[commit], self._branches)
        if merge.problem == ReviewProblem.DIRECT_PUSH and not merge.has_known_pushers:
            self._add_first_pusher(merge)
        return merge

    def _add_first_pusher(self, merge: Merge) -> None:
        """A hotfix can be released from any branch."""
        heads = {pk for pk in self._commits if merge.commit in self._get_ancestors(pk)}
        pushes = [row for row in self._reader.fetch_pushes() if row.after in heads]
        if not pushes or not pushes[-1].login or pushes[-1].before in heads:
            return
        if not _is_pull_request_merge(self._reader, pushes[-1]):
            people = get_commit_people(self._commits[merge.commit])
            merge.authors = [{"login": pushes[-1].login}, *people]
            merge.commits, merge.has_known_pushers = [merge.commit], True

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
        elif not self._changes.applies(commit, reviewed, head):
            merge.problem = ReviewProblem.CONTENT_DIFFERS
        merge.files = sorted(reviewed)
        merge.commits = sorted(self._get_ancestors(commit) - self._get_ancestors(merge.previous))
        merge.merged_by = self._reader.fetch_merged_by(pull)
        merge.branches = [pull.target_branch]
        add_people(
            merge,
            self._reader,
            pull,
            originals,
            updates=self._find_branch_updates(originals, reviewed),
            revisions=RevisionComparer(self._reader, self._changes, merge.previous),
        )
        if merge.problem:
            self._add_merger(merge, pull)
        return merge

    def _add_merger(self, merge: Merge, pull: PullRequest) -> None:
        """The merge adds content, so its author counts. After a manual merge, only the log names them."""
        pushes = fetch_commit_pushes(self._reader, merge.commit, [pull.target_branch])
        logins = dict.fromkeys([merge.merged_by, *(push.login for push in pushes)])
        merge.authors += [{"login": login} for login in logins if login]
        merge.authors += get_commit_people(self._commits[merge.commit])
        merge.has_known_pushers &= bool(pushes) and all(push.login for push in pushes)
        own = {merge.commit, *(row.id for row in self._reader.fetch_commits(pull))}
        merge.commits = [commit for commit in merge.commits if commit in own]

    def _find_branch_updates(
        self, originals: Sequence[ProviderCommit], reviewed: Patch
    ) -> set[str]:
        """Return the merge commits by others that only bring in the target branch ("Update branch")."""
        writers = [row.people[:1] for row in originals if not row.parents[1:]]
        merges = {row.id for row in originals if row.people[:1] not in writers}
        try:
            return (
                set() if merges and self._changes.find_merge_edits(originals, reviewed) else merges
            )
        except IncompleteData, ResourceNotFound:
            return set()

    def _find_rebased(
        self, commit: str, originals: Sequence[ProviderCommit], reviewed: Patch
    ) -> list[str]:
        """Return the copies of the pull request's commits that end at ``commit``, newest first."""
        copies = []
        for original in (row for row in originals if not row.parents[1:]):
            patch = self._changes.fetch_patch(original.id)
            if not patch and (commit not in self._commits or self._changes.fetch_patch(commit)):
                continue  # GitHub drops empty commits ("About pull request merges").
            if commit not in self._commits or not self._changes.applies(commit, patch, original.id):
                return []
            copies.append(commit)
            commit = self._get_parent(commit)
        # A rebase drops merge commits, and one of them may have hidden a change from the reviewer.
        if (
            copies
            and any(row.parents[1:] for row in originals)
            and not all(
                self._changes.has_same_file(path, copies[0], originals[0].id)
                for path in self._changes.find_merge_edits(originals, reviewed)
            )
        ):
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
        return find_ancestors(commit, self._parents)


def add_pushers(
    merge: Merge, reader: ReviewReader, commit: ProviderCommit, branches: Sequence[str]
) -> None:
    """Add the people behind a direct push to one of the branches, if the provider shows them."""
    pushes = fetch_commit_pushes(reader, commit.id, branches)
    logins = sorted({push.login for push in pushes})
    if not (logins and all(logins)):
        return
    if not _is_pull_request_merge(reader, pushes[0]):
        merge.authors = [*({"login": login} for login in logins), *get_commit_people(commit)]
        merge.commits, merge.branches = [commit.id], [pushes[0].branch]
        merge.pushed_by, merge.has_known_pushers = "" if logins[1:] else logins[0], True


def _is_pull_request_merge(reader: ReviewReader, push: Push) -> bool:
    """The log also lists the merge of a pull request as a push, by the account that merged it."""
    return any(
        pull.merge_commit in {push.after, ""} for pull in reader.fetch_pull_requests(push.after)
    )
