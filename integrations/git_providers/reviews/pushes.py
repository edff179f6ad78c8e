"""Find who pushed commits, in the provider's log. Unlike a commit's address, a push is authenticated."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from itertools import dropwhile, islice, pairwise, takewhile
from typing import Final

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.branches import (
    matches_branch,
)
from integrations.git_providers.reviews.reader import PullRequest, Push, ReviewReader
from integrations.git_providers.reviews.revisions import RevisionComparer

_LOG_DELAY: Final = timedelta(seconds=30)
_MAX_EARLIER_PUSHES: Final = 100


def fetch_pull_pushes(
    reader: ReviewReader,
    pull: PullRequest,
    commits: Sequence[ProviderCommit],
    revisions: RevisionComparer,
) -> tuple[list[Push], bool]:
    """Return the pushes that built a pull request, newest first, and whether none is missing."""
    own = {row.id for row in commits}
    bases = {pk for row in commits for pk in row.parents} - own
    pushes: list[Push] = []
    for push in dropwhile(
        lambda push: push.after != commits[0].id or push.at > pull.merged_at + _LOG_DELAY,
        reader.fetch_pushes(pull.source_branch) if pull.source_branch else (),
    ):
        if not push.after:
            # Gitea's entry for a new branch belongs to the push after it.
            if push.login != pushes[-1].login:
                return [*pushes, push], False
            break
        pushes.append(push)
        if push.before in {"", *bases} or (
            push.at < pull.opened_at and push.before not in own and revisions.starts_over(push)
        ):
            break
    else:
        return pushes, False
    return pushes, all(newer.before == older.after for newer, older in pairwise(pushes))


def fetch_first_pushes(
    reader: ReviewReader, pull: PullRequest, commits: Sequence[ProviderCommit], oldest: Push
) -> list[Push]:
    """Return the pushes that put a pull request's commits on another branch, before its own had them.

    Args:
        oldest: the first push to the pull request's branch.
    """
    parents = {row.id: row.parents for row in commits}
    log = dropwhile(lambda push: push.at > pull.merged_at, reader.fetch_pushes())
    recent = takewhile(lambda push: push != oldest, log)
    pushed: set[str] = set()
    first = []
    for push in reversed([*recent, oldest, *islice(log, _MAX_EARLIER_PUSHES)]):
        if push.after not in parents or push.after in pushed:
            continue
        if push.branch not in {pull.source_branch, pull.target_branch}:
            first.append(push)
        pushed |= find_ancestors(push.after, parents)
    return first


def find_ancestors(commit: str, parents: Mapping[str, Sequence[str]]) -> set[str]:
    """Return the commit and its ancestors, as far as ``parents`` has them."""
    ancestors, queue = set(), [commit]
    while queue:
        if (pk := queue.pop()) in parents and pk not in ancestors:
            ancestors.add(pk)
            queue += parents[pk]
    return ancestors


def fetch_descendants(reader: ReviewReader, commit: str, branch: str) -> list[str]:
    """Return the commit and the branch's commits that contain it, nearest first."""
    head = reader.fetch_branch_head(branch)
    later = reader.fetch_range(commit, head).commits if head not in {"", commit} else []
    descendants = [commit]
    for pk in descendants:
        descendants.extend(
            row.id for row in later if pk in row.parents and row.id not in descendants
        )
    return descendants


def fetch_commit_pushes(reader: ReviewReader, commit: str, branches: Sequence[str]) -> list[Push]:
    """Return the push that added a commit to one of the branches, then its earlier pushes to any branch."""
    heads = {pk for branch in branches for pk in fetch_descendants(reader, commit, branch)}

    def adds_commit(push: Push) -> bool:
        return push.after in heads and push.before not in heads

    log = dropwhile(
        lambda push: not (matches_branch(push.branch, branches) and adds_commit(push)),
        reader.fetch_pushes(),
    )
    return list(filter(adds_commit, islice(log, _MAX_EARLIER_PUSHES)))
