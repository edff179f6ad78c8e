"""The stored form of the people behind commits."""

from typing import TypedDict


class StoredAuthor(TypedDict, total=False):
    """Someone behind a change. An empty one is unknown, and cannot be linked to an account.

    Attributes:
        identity: the address or username of someone who had no account.
        commits: their commits; absent if those are not known one by one.
        own_commits: those that name them as the first author.
        vouched_for: the ID of the version that they vouched for after the decision.
    """

    user: int
    is_bot: bool
    identity: dict[str, str]
    commits: list[str]
    own_commits: list[str]
    vouched_for: int


class Origin(TypedDict):
    """Who is behind some commits, according to the Git provider."""

    commits: list[str]
    writers: list[StoredAuthor]
    merged_by: list[StoredAuthor]
    is_reviewed: bool
