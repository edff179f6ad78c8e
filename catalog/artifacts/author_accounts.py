"""Match the authors of commits and models to accounts."""

from collections.abc import Collection, Mapping
from typing import Final

from django.conf import settings
from django.db.models import QuerySet
from django.db.models.functions import Lower

from catalog.artifacts.authors import MLFLOW, is_vouched_name, normalize_author, parse_noreply_login
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import Identity, IdentityClaim, IdentityKind, User
from common.db.compiled_query import compiled_query

type IdentityKey = tuple[str, str]
"""An identity's kind, and its value in lower case."""

IDENTITY_KINDS: Final = {
    "email": IdentityKind.EMAIL,
    "login": IdentityKind.SCM_LOGIN,
    MLFLOW: IdentityKind.MLFLOW,
}
MERGE_COMMITTERS: Final = frozenset({
    "noreply@github.com", "web-flow", "noreply@gitlab.com", "commits-noreply@bitbucket.org",
    "noreply@codeberg.org",
})  # fmt: skip
"""Git providers commit under these names what someone merges or edits in a browser."""
DEPENDENCY_BOTS: Final = frozenset(
    {"dependabot[bot]", "pre-commit-ci[bot]", "renovate[bot]", "bot@renovateapp.com"}
)


def get_identity_keys(author: object) -> list[IdentityKey]:
    """Return the identities that would match the author, in order of precedence."""
    if not isinstance(author, Mapping):
        return []
    clean = normalize_author(author)
    names = [(str(kind), clean.get(part, "").lower()) for part, kind in IDENTITY_KINDS.items()]
    names.append((str(IdentityKind.SCM_LOGIN), parse_noreply_login(clean.get("email", ""))))
    return [(kind, name) for kind, name in names if name]


def is_merge_committer(author: object) -> bool:
    return _has_name(author, MERGE_COMMITTERS.union(map(str.lower, settings.MERGE_COMMITTERS)))


def is_dependency_bot(author: object) -> bool:
    return _has_name(author, DEPENDENCY_BOTS)


def needs_account(author: object) -> bool:
    """Return whether the author counts as unknown without an account."""
    if is_vouched_name(author):
        return False
    return not (is_merge_committer(author) or is_dependency_bot(author) or is_coding_agent(author))


def find_accounts(keys: Collection[IdentityKey]) -> dict[IdentityKey, User]:
    """Return the accounts with these linked identities or email addresses; two queries."""
    if not keys:
        return {}
    values = [value for _, value in keys]
    users = {
        (str(IdentityKind.EMAIL), user.email.lower()): user for user in _load_users_by_email(values)
    }
    return users | {(row.kind, row.value.lower()): row.user for row in _load_identities(values)}


def find_identity_claims(keys: Collection[IdentityKey]) -> dict[IdentityKey, list[IdentityClaim]]:
    """Return the unconfirmed claims to these identities; one query."""
    found: dict[IdentityKey, list[IdentityClaim]] = {}
    if keys:
        for claim in _load_claims([value for _, value in keys]):
            found.setdefault((claim.kind, claim.value), []).append(claim)
    return found


def _has_name(author: object, names: Collection[str]) -> bool:
    return any(
        name in names for kind, name in get_identity_keys(author) if kind != IdentityKind.MLFLOW
    )


@compiled_query()
def _load_users_by_email(emails: list[str]) -> QuerySet[User]:
    # The condition on the empty address lets PostgreSQL use the unique index.
    users = User.objects.exclude(email="").filter(joined_by_copied_link=False)
    return users.alias(lowered=Lower("email")).filter(lowered__in=emails)


@compiled_query("user")
def _load_identities(values: list[str]) -> QuerySet[Identity]:
    # So does the condition on the kind.
    return Identity.objects.alias(lowered=Lower("value")).filter(
        kind__in=IdentityKind.values, lowered__in=values
    )


@compiled_query("user")
def _load_claims(values: list[str]) -> QuerySet[IdentityClaim]:
    return IdentityClaim.objects.filter(value__in=values)
