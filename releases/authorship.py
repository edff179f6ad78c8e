"""Find the authors of every commit that a release adds to an environment.

A version lists its authors since the previous version. If earlier versions were never deployed to
the environment, their commits are deployed now too. The previous version is the one with the base
commit that CI reported or, without one, the version registered before.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

import orjson
from django.db.models.functions import Lower

from catalog.authors import BEFORE_START, MLFLOW, cleaned, login_in
from catalog.models import ArtifactKind, ArtifactVersion, Identity, IdentityKind, User
from catalog.statement import rows_of
from releases.brought import BROUGHT, TRAINED
from releases.step import Step

_NEW_THERE: Final = f"""
WITH RECURSIVE {BROUGHT}, told AS (
    SELECT n.item, v.id, author FROM brought n JOIN catalog_artifactversion v USING (id)
    LEFT JOIN LATERAL jsonb_array_elements(v.authors) author ON true
    WHERE n.id <> n.item
    UNION ALL
    SELECT n.item, v.id, to_jsonb(teller) FROM brought n JOIN catalog_artifactversion v USING (id),
        unnest(v.authors_named_by) teller
    WHERE n.id <> n.item
)
SELECT DISTINCT ON (told.item, author) told.item, v.version, author::text
FROM told JOIN catalog_artifactversion v USING (id) ORDER BY told.item, author, id DESC
"""  # noqa: S608 -- composed of constants


Author: TypeAlias = Mapping[str, str] | int | None
Name: TypeAlias = tuple[str, str]
"""An identity's kind, and its value in lower case."""

_KINDS: Final = {
    "email": IdentityKind.EMAIL,
    "login": IdentityKind.SCM_LOGIN,
    MLFLOW: IdentityKind.MLFLOW,
}


@dataclass(frozen=True)
class Authors:
    """The authors of a release, matched to user accounts.

    Attributes:
        known: user ID → description of the contribution.
        unknown: one message per author without an account.
        has_former_authors: whether authors without an account were ignored, because all their
            commits precede the repository's starting commit.
        known_before, unknown_before: the same under the legacy rule, which considered only the
            release's own versions and the exact names from CI. Approvals given under that rule stay
            valid.
    """

    known: Mapping[int, str]
    unknown: tuple[str, ...]
    known_before: frozenset[int] = frozenset()
    unknown_before: tuple[str, ...] = ()
    has_former_authors: bool = False

    def as_before(self) -> "Authors":
        """Return the authors according to the legacy rule."""
        return Authors(self.known, self.unknown_before)


@dataclass(frozen=True)
class Credit:
    """An author of a version: None if it lists none, or the ID of the user who declared the authors."""

    author: Author
    version: str
    was_trained: bool = False
    comes_along: bool = False


def brought_along(steps: Iterable[Step]) -> list[Credit]:
    """Return the authors of skipped versions that the release includes; one query."""
    built = [step for step in steps if step.to.artifact.kind not in TRAINED]
    if not built:
        return []
    names = {step.to.pk: step.to.artifact.name for step in built}
    params = {
        "ours": list(names),
        "theirs": [_where_it_stands(step) for step in built],
        "furthest": None,
    }
    return [
        Credit(orjson.loads(author) if author else None, f"{names[to]} {label}", comes_along=True)
        for to, label, author in rows_of(_NEW_THERE, params)
    ]


def _where_it_stands(step: Step) -> int | None:
    """Return the ID of the version that is known to be deployed."""
    certain = next((deployed.version for deployed in step.present if deployed.is_certain), None)
    if certain is not None and certain.digest == step.to.digest:
        return step.to.pk
    return certain.pk if certain else None


def authors_of(
    versions: Iterable[ArtifactVersion], skipped_credits: Sequence[Credit] = ()
) -> Authors:
    """Match the authors to accounts by email and login; two queries.

    A version that lists no author counts as having an unknown one.
    """
    credited = [
        *(credit for version in versions for credit in _credits_of(version)),
        *skipped_credits,
    ]
    accounts = _accounts_by_name({name for credit in credited for name in _names(credit.author)})
    known: dict[int, str] = {}
    for credit in credited:
        if (user_id := _person(credit, accounts)) is not None:
            known.setdefault(user_id, _part_in(credit))
    unmatched = [credit for credit in credited if _person(credit, accounts) is None]
    own = [credit for credit in credited if not credit.comes_along]
    exact = [credit for credit in own if _is_plain(credit, accounts)]
    return Authors(
        known=known,
        unknown=tuple(
            _nobody_known(credit) for credit in unmatched if not _is_before_start(credit)
        ),
        has_former_authors=any(map(_is_before_start, unmatched)),
        known_before=frozenset(_person(credit, accounts) or 0 for credit in exact),
        unknown_before=tuple(_nobody_known(credit) for credit in own if credit not in exact),
    )


def _is_before_start(credit: Credit) -> bool:
    return isinstance(credit.author, Mapping) and BEFORE_START in credit.author


def _credits_of(version: ArtifactVersion) -> list[Credit]:
    trained = version.artifact.kind == ArtifactKind.MODEL
    authors: list[Author] = [*(version.authors or [None]), *version.authors_named_by]
    return [
        Credit(author, str(version), was_trained=trained or _is_of_mlflow(author))
        for author in authors
    ]


def _person(credit: Credit, accounts: Mapping[Name, int]) -> int | None:
    if isinstance(credit.author, int):
        return credit.author
    return next((accounts[name] for name in _names(credit.author) if name in accounts), None)


def _is_plain(credit: Credit, accounts: Mapping[Name, int]) -> bool:
    """Return whether the name from CI matches an account without normalization."""
    if not isinstance(credit.author, Mapping):
        return False
    return any(
        (str(kind), credit.author.get(part, "").lower()) in accounts
        for part, kind in _KINDS.items()
    )


def _part_in(credit: Credit) -> str:
    suffix = " (an included earlier version)" if credit.comes_along else ""
    if isinstance(credit.author, int):
        return f"declared the authors of {credit.version}{suffix}"
    action = "trained or registered" if credit.was_trained else "authored a commit in"
    return f"{action} {credit.version}{suffix}"


def _nobody_known(credit: Credit) -> str:
    version = (
        f"{credit.version} (an included earlier version)" if credit.comes_along else credit.version
    )
    if not isinstance(credit.author, Mapping):
        return f"{version} lists no author"
    action = "was created by the MLflow user" if _is_of_mlflow(credit.author) else "has a commit by"
    parts = (credit.author.get(part) for part in ("email", "login", MLFLOW, "name"))
    display_name = next((part for part in parts if part), "an unnamed author")
    return f"{version} {action} {display_name}, who has no Gatehouse account"


def _is_of_mlflow(author: Author) -> bool:
    return isinstance(author, Mapping) and bool(author.get(MLFLOW))


def _names(author: Author) -> list[Name]:
    if not isinstance(author, Mapping):
        return []
    clean = cleaned(author)
    names = [(str(kind), clean.get(part, "").lower()) for part, kind in _KINDS.items()]
    names.append((str(IdentityKind.SCM_LOGIN), login_in(clean.get("email", ""))))
    return [(kind, name) for kind, name in names if name]


def _accounts_by_name(names: set[Name]) -> dict[Name, int]:
    """Return (kind, lowercase name) → user ID. An account's own email address counts too."""
    if not names:
        return {}
    values = [value for _, value in names]
    emails = User.objects.annotate(lowered=Lower("email")).filter(lowered__in=values)
    accounts = {(str(IdentityKind.EMAIL), user.email.lower()): user.pk for user in emails}
    identities = Identity.objects.annotate(lowered=Lower("value")).filter(lowered__in=values)
    accounts.update({(row.kind, row.value.lower()): row.user_id for row in identities})
    return accounts
