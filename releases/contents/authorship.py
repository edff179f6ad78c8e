"""Match the authors of a change to user accounts."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

from django.db.models import QuerySet
from django.db.models.functions import Lower

from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    MLFLOW,
    normalize_author,
    parse_noreply_login,
)
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import Identity, IdentityKind, User
from common.db.compiled_query import compiled_query
from releases.contents.agent_commits import AgentCommit, find_agent_commits
from releases.contents.change_history import Author, AuthorCredit, is_mlflow_user

IdentityKey: TypeAlias = tuple[str, str]
"""An identity's kind, and its value in lower case."""

_IDENTITY_KINDS: Final = {
    "email": IdentityKind.EMAIL,
    "login": IdentityKind.SCM_LOGIN,
    MLFLOW: IdentityKind.MLFLOW,
}


@dataclass(frozen=True)
class ReleaseAuthors:
    """The authors of a release, matched to user accounts.

    Attributes:
        known: user ID → description of the contribution.
        unknown: one message per author without an account.
        has_former_authors: whether authors without an account were ignored, because all their
            commits precede the repository's starting commit.
        agent_commits: the commits whose only authors are coding agents. Each is also in ``unknown``.
        unlinked_agents: one message per coding agent without an account. An agent needs none.
        declared: the credits of the users who added authors after a version was registered.
        has_only_bots: whether every author is a service account.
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
    unlinked_agents: tuple[str, ...] = ()
    has_only_bots: bool = False
    declared: tuple[AuthorCredit, ...] = ()

    def as_legacy(self) -> "ReleaseAuthors":
        """Return the authors according to the legacy rule."""
        return ReleaseAuthors(self.known, self.legacy_unknown)


def match_authors(credited: Sequence[AuthorCredit]) -> ReleaseAuthors:
    """Match the authors to accounts by email and login; two queries.

    A version that lists no author counts as having an unknown one.
    """
    accounts, bots = _find_accounts(
        {name for credit in credited for name in _get_identity_keys(credit.author)}
    )
    known: dict[int, str] = {}
    for credit in credited:
        if (user_id := _find_user_id(credit, accounts)) is not None:
            known.setdefault(user_id, _describe_contribution(credit))
    unmatched = [credit for credit in credited if _find_user_id(credit, accounts) is None]
    own = [credit for credit in credited if not credit.is_from_skipped_version]
    exact = [credit for credit in own if _is_exact_match(credit, accounts)]
    recent = [credit for credit in unmatched if not _is_before_start(credit)]
    agent_commits = tuple(
        find_agent_commits(
            {
                pk
                for credit in credited
                if is_coding_agent(credit.author)
                for pk in credit.version_ids
            },
            lambda author: _find_user_id(AuthorCredit(author, ""), accounts) in bots,
        )
    )
    unknown = [credit for credit in recent if not is_coding_agent(credit.author)]
    return ReleaseAuthors(
        known=known,
        unknown=(*map(_describe_unknown_author, unknown), *(row.message for row in agent_commits)),
        agent_commits=agent_commits,
        unlinked_agents=tuple(
            _describe_unknown_author(credit) for credit in recent if is_coding_agent(credit.author)
        ),
        declared=tuple(credit for credit in credited if isinstance(credit.author, int)),
        has_only_bots=bool(known) and known.keys() <= bots and not unknown,
        has_former_authors=any(map(_is_before_start, unmatched)),
        legacy_known=frozenset(_find_user_id(credit, accounts) or 0 for credit in exact),
        legacy_unknown=tuple(
            _describe_unknown_author(credit) for credit in own if credit not in exact
        ),
    )


def _is_before_start(credit: AuthorCredit) -> bool:
    return isinstance(credit.author, Mapping) and BEFORE_STARTING_COMMIT_KEY in credit.author


def _find_user_id(credit: AuthorCredit, accounts: Mapping[IdentityKey, int]) -> int | None:
    if isinstance(credit.author, int):
        return credit.author
    return next(
        (accounts[name] for name in _get_identity_keys(credit.author) if name in accounts), None
    )


def _is_exact_match(credit: AuthorCredit, accounts: Mapping[IdentityKey, int]) -> bool:
    """Return whether the name from CI matches an account without normalization."""
    if not isinstance(credit.author, Mapping):
        return False
    return any(
        (str(kind), credit.author.get(part, "").lower()) in accounts
        for part, kind in _IDENTITY_KINDS.items()
    )


def _describe_contribution(credit: AuthorCredit) -> str:
    suffix = " (an included earlier version)" if credit.is_from_skipped_version else ""
    if isinstance(credit.author, int):
        return f"declared the authors of {credit.version}{suffix}"
    action = "trained or registered" if credit.was_trained else "authored a commit in"
    return f"{action} {credit.version}{suffix}"


def _describe_unknown_author(credit: AuthorCredit) -> str:
    version = (
        f"{credit.version} (an included earlier version)"
        if credit.is_from_skipped_version
        else credit.version
    )
    if not isinstance(credit.author, Mapping):
        return f"{version} lists no author"
    action = (
        "was created by the registry user" if is_mlflow_user(credit.author) else "has a commit by"
    )
    parts = (credit.author.get(part) for part in ("email", "login", MLFLOW, "name"))
    display_name = next((part for part in parts if part), "an unnamed author")
    return f"{version} {action} {display_name}, who has no Gatehouse account"


def _get_identity_keys(author: Author) -> list[IdentityKey]:
    if not isinstance(author, Mapping):
        return []
    clean = normalize_author(author)
    names = [(str(kind), clean.get(part, "").lower()) for part, kind in _IDENTITY_KINDS.items()]
    names.append((str(IdentityKind.SCM_LOGIN), parse_noreply_login(clean.get("email", ""))))
    return [(kind, name) for kind, name in names if name]


def _find_accounts(names: set[IdentityKey]) -> tuple[dict[IdentityKey, int], set[int]]:
    """Return (kind, lowercase name) → user ID, and the service accounts among them.

    An account's own email address counts too.
    """
    if not names:
        return {}, set()
    values = [value for _, value in names]
    users: dict[tuple[str, str], User] = {
        (IdentityKind.EMAIL.value, user.email.lower()): user
        for user in _load_users_by_email(values)
    }
    users |= {(row.kind, row.value.lower()): row.user for row in _load_identities(values)}
    bots = {user.pk for user in users.values() if not user.is_person}
    return {name: user.pk for name, user in users.items()}, bots


@compiled_query()
def _load_users_by_email(emails: list[str]) -> QuerySet[User]:
    # The condition on the empty address lets PostgreSQL use the unique index.
    return User.objects.exclude(email="").alias(lowered=Lower("email")).filter(lowered__in=emails)


@compiled_query("user")
def _load_identities(values: list[str]) -> QuerySet[Identity]:
    # So does the condition on the kind.
    return Identity.objects.alias(lowered=Lower("value")).filter(
        kind__in=IdentityKind.values, lowered__in=values
    )
