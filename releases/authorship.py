"""Who wrote what a release brings to an environment, commit by commit since what runs there.

A version names its authors since the release before it. When that one was skipped, its commits reach the
environment now, and so do those of every version that was skipped before. The way back is told by CI, which
names the commit since which it counted; where it does not, the version that was registered before is taken.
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
    """Who wrote what is in the release: accounts we know, and what could not be matched.

    Attributes:
        known: account → what they did.
        unknown: a sentence each.
        has_former_authors: whether authors without an account were ignored, because all their commits
            precede the repository's starting commit.
        known_before, unknown_before: the same as it was found when fewer were taken for authors: only those
            of the release's own versions, by the very words of CI. What was signed then goes on standing.
    """

    known: Mapping[int, str]
    unknown: tuple[str, ...]
    known_before: frozenset[int] = frozenset()
    unknown_before: tuple[str, ...] = ()
    has_former_authors: bool = False

    def as_before(self) -> "Authors":
        """Return what the gate said then."""
        return Authors(self.known, self.unknown_before)


@dataclass(frozen=True)
class Credit:
    """An author of a version; None where it names nobody, a number where an account spoke for others."""

    author: Author
    version: str
    was_trained: bool = False
    comes_along: bool = False


def brought_along(steps: Iterable[Step]) -> list[Credit]:
    """Return who wrote the versions that were skipped there and arrive with the release; one query."""
    built = [step for step in steps if step.to.artifact.kind not in TRAINED]
    if not built:
        return []
    names = {step.to.pk: step.to.artifact.name for step in built}
    asked = {
        "ours": list(names),
        "theirs": [_where_it_stands(step) for step in built],
        "furthest": None,
    }
    return [
        Credit(orjson.loads(author) if author else None, f"{names[to]} {label}", comes_along=True)
        for to, label, author in rows_of(_NEW_THERE, asked)
    ]


def _where_it_stands(step: Step) -> int | None:
    """Return the version that runs there for certain."""
    certain = next((each.version for each in step.present if each.is_certain), None)
    if certain is not None and certain.digest == step.to.digest:
        return step.to.pk
    return certain.pk if certain else None


def authors_of(versions: Iterable[ArtifactVersion], along: Sequence[Credit] = ()) -> Authors:
    """Match the authors with accounts by e-mail and login; two queries.

    A version without any author has an unknown one: silence is not nobody.
    """
    credited = [*(credit for version in versions for credit in _credits_of(version)), *along]
    accounts = _accounts_by_name({name for credit in credited for name in _names(credit.author)})
    known: dict[int, str] = {}
    for credit in credited:
        if (person := _person(credit, accounts)) is not None:
            known.setdefault(person, _part_in(credit))
    unmatched = [credit for credit in credited if _person(credit, accounts) is None]
    own = [credit for credit in credited if not credit.comes_along]
    plain = [credit for credit in own if _is_plain(credit, accounts)]
    return Authors(
        known=known,
        unknown=tuple(_nobody_known(each) for each in unmatched if not _is_before_start(each)),
        has_former_authors=any(map(_is_before_start, unmatched)),
        known_before=frozenset(_person(each, accounts) or 0 for each in plain),
        unknown_before=tuple(_nobody_known(each) for each in own if each not in plain),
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
    """Return whether the author is known by the very words that CI used."""
    if not isinstance(credit.author, Mapping):
        return False
    return any(
        (str(kind), credit.author.get(part, "").lower()) in accounts
        for part, kind in _KINDS.items()
    )


def _part_in(credit: Credit) -> str:
    along = ", which comes along" if credit.comes_along else ""
    if isinstance(credit.author, int):
        return f"said who wrote {credit.version}{along}"
    deed = "trained or registered" if credit.was_trained else "wrote a commit of"
    return f"{deed} {credit.version}{along}"


def _nobody_known(credit: Credit) -> str:
    version = f"{credit.version}, which comes along," if credit.comes_along else credit.version
    if not isinstance(credit.author, Mapping):
        return f"{version} names no author"
    deed = "was made by the MLflow user" if _is_of_mlflow(credit.author) else "has a commit by"
    parts = (credit.author.get(part) for part in ("email", "login", MLFLOW, "name"))
    shown = next((part for part in parts if part), "somebody unnamed")
    return f"{version} {deed} {shown}, who has no account here"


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
    """Return (kind, lower-case name) → account id. An account's own address counts too."""
    if not names:
        return {}
    values = [value for _, value in names]
    emails = User.objects.annotate(lowered=Lower("email")).filter(lowered__in=values)
    accounts = {(str(IdentityKind.EMAIL), user.email.lower()): user.pk for user in emails}
    identities = Identity.objects.annotate(lowered=Lower("value")).filter(lowered__in=values)
    accounts.update({(row.kind, row.value.lower()): row.user_id for row in identities})
    return accounts
