"""Match the authors of a change to user accounts."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from catalog.artifacts.author_accounts import (
    IDENTITY_KINDS,
    IdentityKey,
    find_accounts,
    find_identity_claims,
    get_identity_keys,
    is_dependency_bot,
    is_merge_committer,
    needs_account,
)
from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    MLFLOW,
    is_vouched_name,
)
from releases.contents.agent_commits import AgentCommit, find_agent_commits
from releases.contents.author_credits import SCRIPTS, Author, AuthorCredit, is_mlflow_user


@dataclass(frozen=True)
class ReleaseAuthors:
    """The authors of a release, matched to user accounts.

    Attributes:
        known: user ID → description of the contribution.
        unknown: one message per author without an account.
        has_former_authors: whether authors without an account were ignored, because all their
            commits precede the repository's starting commit.
        agent_commits: the commits whose only authors are coding agents. Each is also in ``unknown``.
        unmatched: the authors behind ``unknown``, with ``{}`` for one who has no name.
        other_roles: those of ``known`` who trained or vouched for a model, or declared authors.
        declared: the credits of the users who added authors after a version was registered.
        has_only_bots: whether every author is a service account or a dependency bot.
        legacy_known, legacy_unknown: the same under the legacy rule, which considered only the
            release's own versions and the exact names from CI. Approvals given under that rule stay
            valid.
    """

    known: Mapping[int, str]
    unknown: tuple[str, ...]
    legacy_known: frozenset[int] = frozenset()
    legacy_unknown: tuple[str, ...] = ()
    has_former_authors: bool = False
    agent_commits: tuple[AgentCommit, ...] = ()
    unmatched: tuple[Mapping[str, str], ...] = ()
    other_roles: Mapping[int, str] = field(default_factory=dict)
    has_only_bots: bool = False
    declared: tuple[AuthorCredit, ...] = ()
    matches: Sequence[tuple[int, AuthorCredit]] = ()
    """Each credit that has an account, with the account's ID."""

    def as_legacy(self) -> ReleaseAuthors:
        """Return the authors according to the legacy rule."""
        return ReleaseAuthors(self.known, self.legacy_unknown)


class _Matching(NamedTuple):
    """The credits of a change, looked up among the accounts.

    Attributes:
        bots: the IDs of the service accounts among ``accounts``.
        unmatched: the credits without a verified identity.
        claimants: those of them that a user claims, with the user's ID.
    """

    accounts: dict[IdentityKey, int]
    bots: set[int]
    matched: list[tuple[int, AuthorCredit]]
    unmatched: list[AuthorCredit]
    claimants: list[tuple[int, AuthorCredit]]

    def is_bot(self, author: Author) -> bool:
        is_linked = _find_user_id(AuthorCredit(author, ""), self.accounts) in self.bots
        return is_linked or is_merge_committer(author) or is_dependency_bot(author)


def match_authors(credited: Sequence[AuthorCredit]) -> ReleaseAuthors:
    """Match the authors to accounts by email and login; two queries, and one more if some have none.

    A version that lists no author counts as having an unknown one.
    """
    matching = _match(credited)
    matches = [*matching.matched, *matching.claimants][::-1]  # the first credit describes a user
    unknown = _select_unknown(matching.unmatched, credited)
    agent_commits = tuple(find_agent_commits(credited, matching.is_bot))
    identities = [_get_identities(credit.author) for credit in unknown]
    if agent_commits:
        identities.append({})
    legacy_known, legacy_unknown = _match_by_legacy_rule(credited, matching.accounts)
    return ReleaseAuthors(
        known={pk: _describe_contribution(credit) for pk, credit in matches},
        other_roles=_describe_other_roles(matches),
        unknown=_describe_unknown_authors(unknown, agent_commits, matching),
        unmatched=tuple(identities),
        agent_commits=agent_commits,
        declared=tuple(filter(_is_declaration, credited)),
        matches=matches,
        has_only_bots=not unknown and _has_only_bots(credited, matching),
        has_former_authors=any(map(_is_before_start, matching.unmatched)),
        legacy_known=legacy_known,
        legacy_unknown=legacy_unknown,
    )


def match_credits(credited: Sequence[AuthorCredit]) -> list[tuple[int, AuthorCredit]]:
    """Return the ID of each user whom ``match_authors`` counts, with the credit."""
    matching = _match(credited)
    return [*matching.matched, *matching.claimants]


def _match(credited: Sequence[AuthorCredit]) -> _Matching:
    users = find_accounts({key for credit in credited for key in get_identity_keys(credit.author)})
    accounts = {key: user.pk for key, user in users.items()}
    bots = {user.pk for user in users.values() if not user.is_person}
    matched, unmatched = [], []
    for credit in credited:
        user_id = _find_user_id(credit, accounts)
        if user_id is None:
            unmatched.append(credit)
        else:
            matched.append((user_id, credit))
    return _Matching(accounts, bots, matched, unmatched, list(_match_claimants(unmatched)))


def _select_unknown(
    unmatched: Sequence[AuthorCredit], credited: Sequence[AuthorCredit]
) -> list[AuthorCredit]:
    """Return the credits that leave it open who did the work."""
    # An unverified name cannot show who is behind a commit.
    writers = [credit for credit in credited if not is_vouched_name(credit.author)]
    unknown = []
    for credit in unmatched:
        if _is_before_start(credit):
            continue
        if needs_account(credit.author) or _is_merge_committer_without_author(credit, writers):
            unknown.append(credit)
    return unknown


def _has_only_bots(credited: Sequence[AuthorCredit], matching: _Matching) -> bool:
    user_ids = {pk for pk, _ in (*matching.matched, *matching.claimants)}
    if user_ids:
        return user_ids <= matching.bots
    return any(is_dependency_bot(credit.author) for credit in credited)


def _describe_other_roles(matches: Sequence[tuple[int, AuthorCredit]]) -> dict[int, str]:
    return {
        pk: _describe_contribution(credit)
        for pk, credit in matches
        if credit.was_trained or isinstance(credit.author, int)
    }


def _describe_unknown_authors(
    unknown: Sequence[AuthorCredit], agent_commits: Sequence[AgentCommit], matching: _Matching
) -> tuple[str, ...]:
    claimed = [credit for _, credit in matching.claimants]
    messages = [_describe_unknown_author(row, is_claimed=row in claimed) for row in unknown]
    messages += [commit.message for commit in agent_commits]
    return tuple(messages)


def _match_by_legacy_rule(
    credited: Sequence[AuthorCredit], accounts: Mapping[IdentityKey, int]
) -> tuple[frozenset[int], tuple[str, ...]]:
    """Return ``legacy_known`` and ``legacy_unknown``."""
    known, unknown = set(), []
    for credit in credited:
        if credit.is_from_skipped_version or credit.is_voucher:
            continue
        if _is_exact_match(credit, accounts):
            known.add(_find_user_id(credit, accounts) or 0)
        else:
            unknown.append(_describe_unknown_author(credit))
    return frozenset(known), tuple(unknown)


def _match_claimants(unmatched: Sequence[AuthorCredit]) -> Iterator[tuple[int, AuthorCredit]]:
    keys = [
        (key, row)
        for row in unmatched
        if needs_account(row.author) or is_vouched_name(row.author)
        for key in get_identity_keys(row.author)
    ]
    claims = find_identity_claims({key for key, _ in keys})
    return ((claim.user_id, credit) for key, credit in keys for claim in claims.get(key, ()))


def _is_merge_committer_without_author(
    credit: AuthorCredit, credited: Sequence[AuthorCredit]
) -> bool:
    """A Git provider commits for someone else, so it is never a commit's only author."""
    if not is_merge_committer(credit.author):
        return False
    others = [
        row for row in credited if not is_merge_committer(row.author) and not _is_before_start(row)
    ]
    if credit.commits:
        return not {pk for row in others for pk in row.commits}.issuperset(credit.commits)
    return not {pk for row in others for pk in row.version_ids}.issuperset(credit.version_ids)


def _get_identities(author: Author) -> dict[str, str]:
    keys = dict(get_identity_keys(author)) if needs_account(author) else {}
    return {part: keys[kind] for part, kind in IDENTITY_KINDS.items() if kind in keys}


def _is_declaration(credit: AuthorCredit) -> bool:
    return isinstance(credit.author, int) and not credit.is_voucher


def _is_before_start(credit: AuthorCredit) -> bool:
    return isinstance(credit.author, Mapping) and BEFORE_STARTING_COMMIT_KEY in credit.author


def _find_user_id(credit: AuthorCredit, accounts: Mapping[IdentityKey, int]) -> int | None:
    if isinstance(credit.author, int):
        return credit.author
    return next(
        (accounts[name] for name in get_identity_keys(credit.author) if name in accounts), None
    )


def _is_exact_match(credit: AuthorCredit, accounts: Mapping[IdentityKey, int]) -> bool:
    """Return whether the name from CI matches an account without normalization."""
    if not isinstance(credit.author, Mapping):
        return False
    return any(
        (str(kind), credit.author.get(part, "").lower()) in accounts
        for part, kind in IDENTITY_KINDS.items()
    )


def _describe_contribution(credit: AuthorCredit) -> str:
    suffix = " (an included earlier version)" if credit.is_from_skipped_version else ""
    if credit.is_voucher:
        return f"vouched for {credit.version}{suffix}"
    if isinstance(credit.author, int):
        return f"declared the authors of {credit.version}{suffix}"
    if credit.was_trained:
        # An address can come from a commit, which need not have changed the training.
        is_address = "email" in _get_identities(credit.author) and not is_mlflow_user(credit.author)
        action = "wrote code for" if is_address else "registered"
        return f"trained or {action} {credit.version}{suffix}"
    if credit.named_commit:
        return f"may have named {credit.named_commit[:8]} as the running commit for {credit.version}{suffix}"
    more = f" and {len(credit.commits) - 1} more" if credit.commits[1:] else ""
    commits = f" ({credit.latest_commit[:8]}{more})" if credit.latest_commit else ""
    return f"authored a commit in {credit.version}{suffix}{commits}"


def _describe_unknown_author(credit: AuthorCredit, *, is_claimed: bool = False) -> str:
    version = (
        f"{credit.version} (an included earlier version)"
        if credit.is_from_skipped_version
        else credit.version
    )
    if not isinstance(credit.author, Mapping):
        return f"{version} lists no author"
    action = "have a commit by" if credit.version == SCRIPTS else "has a commit by"
    if is_mlflow_user(credit.author):
        action = "was created by the registry user"
    parts = (credit.author.get(part) for part in ("email", "login", MLFLOW, "name"))
    display_name = next((part for part in parts if part), "an unnamed author")
    if is_claimed:
        identity = "address" if "@" in display_name else "username"
        return f"{version} {action} {display_name}, whose {identity} is not verified yet"
    return f"{version} {action} {display_name}, who is not linked to a Gatehouse account"
