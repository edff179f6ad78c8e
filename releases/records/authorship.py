"""The stored form of who wrote, merged and reviewed a change."""

from collections.abc import Iterable, Iterator, Mapping
from typing import NotRequired, TypedDict

from catalog.artifacts.author_accounts import IDENTITY_KINDS, IdentityKey, get_identity_keys
from catalog.models import User
from releases.contents.parties import Origin, StoredAuthor

type Accounts = Mapping[IdentityKey, User]


class Decision(TypedDict):
    """An approval or endorsement. ``principals`` are those whose delegate the user was."""

    user: int
    is_approval: bool
    at: str
    principals: list[int]


class AuthorStatement(TypedDict):
    """An author whom only one person has named, after the decision."""

    author: StoredAuthor
    by: list[int]


class Authorship(TypedDict):
    """The input of ``assess_independence``.

    Attributes:
        skipped: the unknown authors of the history that a first release left out.
        excluded: the users who were involved in another way than by cross review.
        cross_reviewed: the authors whose work the met rules had other people approve.
        required: the number of approvals that the policy asked for.
        is_reviewed: whether every commit passed the code review gate.
        author_source, mergers, has_unvouched_model, awaits_provider, vouchers: see ``StoredSummary``.
            Records before 0.7.0 lack them.
        vouched_names: the registry's names on vouched versions. Each is an author once a person has it.
    """

    authors: list[StoredAuthor]
    skipped: list[StoredAuthor]
    origins: list[Origin]
    decisions: list[Decision]
    excluded: list[int]
    cross_reviewed: NotRequired[list[int]]
    required: int
    needs_two_people: bool
    is_reviewed: bool
    is_rollback: bool
    is_import: bool
    is_report_only: bool
    author_source: NotRequired[str]
    mergers: NotRequired[list[int]]
    has_unvouched_model: NotRequired[bool]
    awaits_provider: NotRequired[bool]
    vouchers: NotRequired[dict[str, list[int]]]
    vouched_names: NotRequired[list[StoredAuthor]]
    statements: NotRequired[list[AuthorStatement]]


def identify(author: Mapping[str, str], accounts: Accounts) -> StoredAuthor:
    """Return the author's account, or else the names by which one can be linked later."""
    keys = get_identity_keys(author)
    if user := next((accounts[key] for key in keys if key in accounts), None):
        return {"user": user.pk, "is_bot": not user.is_person}
    names = dict(keys)
    identity = {part: names[kind] for part, kind in IDENTITY_KINDS.items() if kind in names}
    return {"identity": identity} if identity else {}


def is_unknown(party: StoredAuthor) -> bool:
    return "user" not in party and not party.get("is_bot")


def get_user_ids(parties: Iterable[StoredAuthor]) -> set[int]:
    return {party["user"] for party in parties if "user" in party}


def iter_parties(authorship: Authorship) -> Iterator[StoredAuthor]:
    yield from (
        *authorship["authors"],
        *authorship["skipped"],
        *authorship.get("vouched_names", ()),
    )
    yield from (row["author"] for row in authorship.get("statements", ()))
    for origin in authorship["origins"]:
        yield from (*origin["writers"], *origin["merged_by"])
