"""The type of ``ChangeRequest.summary``."""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from enum import StrEnum
from typing import Any, Self

from releases.contents.parties import Origin
from releases.models import ChangeRequest


class AuthorSource(StrEnum):
    """How the authors of a change's commits are known."""

    PROVIDER = "provider"
    ADDRESSES = "commit_addresses"
    UNREAD = "unread"
    """By their addresses, because the connected repository had not answered."""


@dataclass(frozen=True, kw_only=True)
class StoredSummary:
    """What an evaluation stores for the change record. 0.5.0 stored only the fields without a default.

    Attributes:
        commits: the IDs of the first commits. ``commit_count`` counts all of them.
        authors: user IDs.
        versions: the IDs of the artifact versions that the change adds or includes.
        author_counts: how many authors each of those versions had.
        deployed_versions: artifact ID → the ID of the version that was deployed before, if known.
        further_commits: the IDs of the commits that count outside the versions' source paths, or as scripts.
        provider_commits: pairs of a user and a commit that the Git provider shows as theirs.
        mergers: the users who merged its pull requests.
        author_source: an ``AuthorSource``; empty without commits, and before 0.7.0.
        has_unvouched_model: whether only a name in a registry says who trained a model.
        awaits_provider: whether only the Git provider's missing answer leaves an author unnamed.
        vouchers: version ID → the people who had vouched for it.
        vouched_names: the version ID and position of each name from a registry that needs no account.
        lookups: the ranges that a worker has yet to read from the Git provider.
        has_earlier_rules: whether authors count as they did in 0.6.0.
        scores: a ``ScoreSummary`` of each changed model, for the inbox.
    """

    commits: list[str]
    commit_count: int
    tickets: list[str]
    authors: list[int]
    has_former_authors: bool
    skips_history: bool = False
    versions: list[int] = field(default_factory=list)
    author_counts: list[int] = field(default_factory=list)
    deployed_versions: dict[int, int] | None = None
    has_values_commits: bool = False
    is_rollback: bool = False
    origins: list[Origin] = field(default_factory=list)
    further_commits: list[str] = field(default_factory=list)
    provider_commits: list[list[Any]] = field(default_factory=list)
    mergers: list[int] = field(default_factory=list)
    author_source: str = ""
    has_unvouched_model: bool = False
    awaits_provider: bool = False
    vouchers: dict[str, list[int]] = field(default_factory=dict)
    vouched_names: list[list[int]] = field(default_factory=list)
    lookups: list[Mapping[str, Any]] = field(default_factory=list)
    has_earlier_rules: bool = True
    scores: list[Mapping[str, Any]] = field(default_factory=list)

    @classmethod
    def parse(cls, stored: Mapping[str, Any]) -> Self:
        """Ignore unknown keys, which a later release may store during a rolling upgrade."""
        values = {row.name: stored[row.name] for row in fields(cls) if row.name in stored}
        if (pairs := values.get("deployed_versions")) is not None:
            values["deployed_versions"] = dict(pairs)
        return cls(**values)

    def serialize(self) -> dict[str, Any]:
        deployed = self.deployed_versions
        pairs = None if deployed is None else sorted(map(list, deployed.items()))
        return vars(self) | {"deployed_versions": pairs}


def get_summary(request: ChangeRequest) -> StoredSummary | None:
    """Return None if 0.5.0 or earlier evaluated the request last; see ``releases.records.legacy``."""
    stored = request.summary
    return StoredSummary.parse(stored) if stored and "versions" in stored else None
