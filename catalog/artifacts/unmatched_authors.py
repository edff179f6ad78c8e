"""List the authors who match no account, each with the accounts that they probably belong to."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from django.db.models import Max, Q, QuerySet, TextField
from django.db.models.functions import Cast
from django.utils.text import slugify

from catalog.artifacts.author_accounts import (
    IdentityKey,
    find_accounts,
    find_identity_claims,
    get_identity_keys,
    needs_account,
)
from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    has_own_name,
    is_vouched_name,
    normalize_author,
)
from catalog.models import ArtifactVersion, IdentityClaim, Project, User, UserKind
from common.hooks import Hook

MAX_AUTHOR_LISTS: Final = 5000
"""Only this many of the newest distinct author lists are read."""


class ProviderAuthors(NamedTuple):
    """The authors and reviewers of a pull request in a version."""

    project_id: int
    version_id: int
    authors: list[dict[str, str]]


ProviderAuthorFinder = Callable[[Project | None, str, int | None], Iterable[ProviderAuthors]]
PROVIDER_AUTHORS: Final = Hook[ProviderAuthorFinder]("provider authors")
"""Takes an optional project, search text and limit."""


@dataclass
class UnmatchedAuthor:
    """An identity to link, and the newest version that lists it."""

    kind: str
    value: str
    name: str
    version: ArtifactVersion
    suggestions: list[User]
    claims: list[IdentityClaim]
    is_optional: bool = False
    """Whether only versions with a voucher list it, and it has no pending claim."""

    @property
    def suggested_usernames(self) -> list[str]:
        return [user.username for user in self.suggestions]

    @property
    def claimant_ids(self) -> set[int]:
        return {claim.user_id for claim in self.claims}


def find_unmatched_authors(
    project: Project, *, with_optional: bool = False
) -> list[UnmatchedAuthor]:
    """Return them most recent first, in a constant number of queries.

    A name on a version with a voucher needs no account, so it is optional until someone claims it.
    """
    lists = (
        ArtifactVersion.objects.filter(artifact__project=project)
        .values_list("authors")
        .annotate(newest=Max("pk"))
    )
    seen: dict[tuple[IdentityKey, ...], tuple[Mapping[str, str], int]] = {}
    vouched: dict[tuple[IdentityKey, ...], tuple[Mapping[str, str], int]] = {}
    pulls = PROVIDER_AUTHORS.load()(project, "", MAX_AUTHOR_LISTS)
    for authors, newest in (
        *lists.order_by("-newest")[:MAX_AUTHOR_LISTS],
        *((row.authors, row.version_id) for row in pulls),
    ):
        for author in authors:
            # Linking the address of GitOps commits would also clear anyone who imitates it.
            if BEFORE_STARTING_COMMIT_KEY not in author and not has_own_name(author):
                names = vouched if is_vouched_name(author) else seen
                names.setdefault(tuple(get_identity_keys(author)), (author, newest))
    all_keys = {key for keys in (*seen, *vouched) for key in keys}
    accounts = find_accounts(all_keys)
    claims = find_identity_claims(all_keys - accounts.keys())
    listed = {keys: row for keys, row in seen.items() if keys and needs_account(row[0])}
    listed |= {keys: row for keys, row in vouched.items() if not claims.keys().isdisjoint(keys)}
    optional = {keys: row for keys, row in vouched.items() if keys and keys not in listed}
    if with_optional:
        listed |= optional
    unmatched = {keys: row for keys, row in listed.items() if accounts.keys().isdisjoint(keys)}
    versions = ArtifactVersion.objects.select_related("artifact").in_bulk(
        [pk for _, pk in unmatched.values()]
    )
    users = _index_members(project)
    found: dict[IdentityKey, UnmatchedAuthor] = {}
    for keys, (author, pk) in unmatched.items():
        name = normalize_author(author).get("name", "")
        spellings = _simplify([name, *(value for _, value in keys)])
        similar = dict.fromkeys(user for spelling in spellings for user in users.get(spelling, ()))
        own_claims = [claim for key in dict.fromkeys(keys) for claim in claims.get(key, ())]
        found.setdefault(
            keys[0],
            UnmatchedAuthor(
                *keys[0], name, versions[pk], list(similar), own_claims, keys in optional
            ),
        )
    return list(found.values())


def get_claims(project: Project) -> QuerySet[IdentityClaim]:
    """Return the claims to the project's unmatched authors."""
    return IdentityClaim.objects.filter(
        pk__in=[claim.pk for row in find_unmatched_authors(project) for claim in row.claims]
    )


def find_projects_of_author(key: IdentityKey) -> QuerySet[Project]:
    """Return the projects with a version whose author or reviewer has this identity."""
    versions = ArtifactVersion.objects.alias(text=Cast("authors", TextField())).filter(
        text__icontains=key[1]
    )
    rows = list(versions.values_list("artifact__project", "authors").order_by().distinct())
    rows += [(row.project_id, row.authors) for row in PROVIDER_AUTHORS.load()(None, key[1], None)]
    return Project.objects.filter(
        pk__in={pk for pk, authors in rows if any(key in get_identity_keys(row) for row in authors)}
    )


def _index_members(project: Project) -> dict[str, list[User]]:
    is_member = Q(memberships__project=project) | Q(teams__memberships__project=project)
    index: dict[str, list[User]] = {}
    for user in User.objects.filter(is_member, kind=UserKind.PERSON, erased_at=None).distinct():
        for spelling in _simplify([user.username, user.display_name, user.email]):
            index.setdefault(spelling, []).append(user)
    return index


def _simplify(names: Iterable[str]) -> list[str]:
    """Reduce "Dana Doe" and "dana.doe+git@example.com" to the same text."""
    slugs = (
        slugify(name.partition("@")[0].partition("+")[0], allow_unicode=True) for name in names
    )
    return [slug.replace("-", "").replace("_", "") for slug in slugs if slug]
