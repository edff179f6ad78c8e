"""Credit the people of a list of commits that belongs to no version, such as those of the Helm values."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from catalog.artifacts.author_accounts import find_accounts, get_identity_keys, needs_account
from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.artifacts.commits import MAX_COMMITS
from releases.contents.author_credits import AuthorCredit, Part, group_commits_by_person
from releases.contents.own_commits import find_own_commits


def credit_commits(
    commits: Sequence[Mapping[str, Any]], subject: str, part: Part
) -> Iterator[AuthorCredit]:
    earlier = {row["id"] for row in commits if BEFORE_STARTING_COMMIT_KEY in row}
    for person, ids in group_commits_by_person(commits, find_own_commits(commits)).items():
        mark = {BEFORE_STARTING_COMMIT_KEY: "true"} if earlier.issuperset(ids) else {}
        known = tuple(dict.fromkeys(ids)) if len(commits) < MAX_COMMITS else ()
        yield AuthorCredit(
            dict(person) | mark, subject, commits=known, latest_commit=ids[0], part=part
        )


def lacks_person(commit: Mapping[str, Any]) -> bool:
    """Return whether it has no author, or a coding agent without a person."""
    authors = commit.get("authors", ())
    if BEFORE_STARTING_COMMIT_KEY in commit or (authors and not any(map(is_coding_agent, authors))):
        return False
    keys = {key for author in filter(needs_account, authors) for key in get_identity_keys(author)}
    return not any(user.is_person for user in find_accounts(keys).values())
