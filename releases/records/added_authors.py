"""Add to a record the authors that its versions got after the decision."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from catalog.artifacts.author_accounts import needs_account
from catalog.artifacts.author_statements import (
    Declarer,
    get_admitted_ids,
    get_declarer_ids,
    get_declarers,
    is_confirmed,
)
from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    is_vouched_name,
    without_vouched_mark,
)
from catalog.models import ArtifactVersion
from releases.contents.parties import StoredAuthor
from releases.models import ChangeRecord
from releases.records.authorship import (
    Accounts,
    Authorship,
    AuthorStatement,
    get_user_ids,
    identify,
)


class AddedAuthor(NamedTuple):
    author: Mapping[str, str]
    declarers: Sequence[Declarer]
    """Empty unless a person added the author."""


def list_added_authors(
    record: ChangeRecord, versions: Mapping[int, ArtifactVersion]
) -> Iterator[AddedAuthor]:
    for pk, count in zip(record.version_ids, record.author_counts, strict=True):
        for position, author in enumerate(versions[pk].authors[count:], start=count):
            is_named = needs_account(author) or _is_named_by_job(author)
            if is_named and BEFORE_STARTING_COMMIT_KEY not in author:
                yield AddedAuthor(author, get_declarers(versions[pk], position))


def _is_named_by_job(author: Mapping[str, str]) -> bool:
    return is_vouched_name(author) and needs_account(without_vouched_mark(author))


def add_admissions(authorship: Authorship, versions: Sequence[ArtifactVersion]) -> None:
    """A person who vouches after the decision is an author by their own admission."""
    if authorship["is_rollback"]:
        return
    for version in versions:
        earlier = authorship.get("vouchers", {}).get(str(version.pk), ())
        for pk in get_admitted_ids(version):
            party: StoredAuthor = {"user": pk, "vouched_for": version.pk}
            if pk not in earlier and party not in authorship["authors"]:
                authorship["authors"].append(party)


def add_authors(authorship: Authorship, added: Sequence[AddedAuthor], accounts: Accounts) -> None:
    """Add the confirmed authors, and replace the list of unconfirmed statements."""
    if authorship["is_rollback"]:
        return
    parties = [identify(row.author, {}) | identify(row.author, accounts) for row in added]
    statements: dict[str, AuthorStatement] = {}
    for party in parties:
        if not party or _is_listed(party, authorship["authors"]):
            continue
        # Two people can name one account by different addresses.
        same = [
            other for other, own in zip(added, parties, strict=True) if _is_listed(party, [own])
        ]
        declarers = [declarer for other in same for declarer in other.declarers]
        if _is_established(same):
            authorship["authors"].append({**party, "own_commits": []})
        else:
            statement: AuthorStatement = {"author": party, "by": get_declarer_ids(declarers)}
            statements.setdefault(str(party.get("user") or party["identity"]), statement)
    if statements or "statements" in authorship:
        authorship["statements"] = list(statements.values())


def _is_established(rows: Sequence[AddedAuthor]) -> bool:
    """An unconfirmed job's voucher confirms nothing, because one person can use a colleague's credential."""
    direct = [row for row in rows if not is_vouched_name(row.author)]
    declarers = [declarer for row in direct for declarer in row.declarers]
    return is_confirmed(declarers) or not all(row.declarers for row in direct)


def _is_listed(party: StoredAuthor, authors: Sequence[StoredAuthor]) -> bool:
    has_identity = any(party.get("identity", {}) == row.get("identity") for row in authors)
    return has_identity or party.get("user") in get_user_ids(authors)
