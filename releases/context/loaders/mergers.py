"""Commits also name the users who merged, rebased or updated a pull request, but they are not authors."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from releases.contents.author_credits import AuthorCredit


def remove_mergers(
    credited: Sequence[AuthorCredit], merged: Collection[str], commits: Iterable[Mapping[str, Any]]
) -> list[AuthorCredit]:
    """Remove the credits for commits whose writers the Git provider has shown. Co-authors stay.

    Args:
        merged: the IDs of those commits.
        commits: the commits that CI listed.
    """
    co_authors = {row["id"]: row.get("authors", ())[1:] for row in commits}
    remaining = []
    for credit in credited:
        own = tuple(
            commit
            for commit in credit.commits
            if commit not in merged or credit.author in co_authors.get(commit, [credit.author])
        )
        if own:
            remaining.append(replace(credit, commits=own, latest_commit=own[0]))
        elif not credit.commits:
            remaining.append(credit)
    return remaining
